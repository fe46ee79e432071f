import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import PKI
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct CertificateRotationTests {
    enum Cause: CaseIterable {
        case request, expiry, lostKey, switchToProvided
    }

    private func stage(_ observed: CertificateObservation) -> Int? {
        (1...3).first { observed.rotation?.contains("stage \($0) of 3") == true }
    }

    @Test(arguments: Cause.allCases)
    func `a CA rotation trusts the new CA, then reissues, then drops the old CA`(cause: Cause)
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        let oldCA = try bench.file("peer-ca.pem")
        switch cause {
        case .request: bench.tls.rotateCA = "1"
        // Within rotateBefore and two grace periods of the end of ten years.
        case .expiry: bench.pass(days: 3_650 - 44)
        case .lostKey: try bench.disk.remove(bench.pki + "/authority.json")
        case .switchToProvided:
            try bench.provide(client: try bench.authority("c"), peer: try bench.authority("p"))
        }
        func isFromOldCA() throws -> Bool {
            bench.verifies(try bench.file("peer.pem"), by: oldCA, as: .server)
        }

        // The grace period does not begin until all members trust both CAs.
        let first = try await bench.reconcile()
        bench.pass(days: 8)
        var observed = try await bench.roll()
        #expect(stage(observed) == 1)
        bench.pass(days: 6)
        observed = try await bench.reconcile()
        #expect(stage(observed) == 1)
        #expect(try isFromOldCA())
        #expect(try bench.trustedCount() == 2)

        bench.pass(days: 1)
        bench.restartOperator()
        observed = try await bench.roll()
        #expect(stage(observed) == 2)
        #expect(observed.trustHash == first.trustHash)
        #expect(try !isFromOldCA())
        #expect(try bench.canConnect())

        try await bench.reconcile()
        bench.pass(days: 7)
        observed = try await bench.reconcile()
        #expect(stage(observed) == 3)
        #expect(try bench.trustedCount() == 1)
        observed = try await bench.roll()
        #expect(observed.rotation == nil && observed.problem == nil)
        #expect(try bench.canConnect())
    }

    @Test func `an expired CA is replaced without waiting for members`() async throws {
        let bench = try CertificateBench()
        try await bench.roll()
        bench.pass(days: 3_651)
        let observed = try await bench.reconcile()
        #expect(observed.rotation == nil && observed.problem == nil)
        #expect(try bench.trustedCount() == 1)
        #expect(try bench.canConnect())
    }

    @Test func `a CA rotation stops waiting when certificates that cannot be renewed near expiry`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        try bench.write("damaged", to: bench.pki + "/authority.json")
        bench.pass(days: 362)
        let waiting = try await bench.roll()
        #expect(stage(waiting) == 1)
        bench.pass(days: 2)
        let hurried = try await bench.reconcile()
        #expect(stage(hurried) == 2)
    }

    @Test func `after a crash at any write, certificates still work and the CA rotation resumes`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        bench.tls.rotateCA = "1"
        let hash = try await bench.roll().trustHash
        bench.pass(days: 7)
        bench.disk.recordMoments()
        try await bench.reconcile()
        var seen: Set<String> = []
        for disk in bench.disk.moments {
            let survivor = try CertificateBench(on: disk)
            survivor.record = bench.record
            survivor.now = bench.now
            let paths = [
                "authority.json", "issued.json", "operator/tls.pem", "members/orders-0/server.pem",
                "members/orders-0/peer.pem", "members/orders-1/peer.pem",
            ]
            let contents = try paths.map { try survivor.text($0) }
            guard seen.insert(contents.joined()).inserted else { continue }
            #expect(try survivor.canConnect())
            let observed = try await survivor.roll()
            #expect(stage(observed) == 2)
            #expect(observed.trustHash == hash)
            #expect(try survivor.canConnect())
        }
        #expect(seen.count == 7)
    }

    @Test func `a CA rotation waits for a member whose certificates cannot be delivered`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        bench.tls.rotateCA = "1"
        try await bench.roll()
        let blocked = bench.pki + "/members/orders-0"
        try bench.disk.removeAll(blocked)
        try bench.write("not a directory", to: blocked)
        try await bench.reconcile()
        bench.pass(days: 8)
        let observed = try await bench.reconcile()
        #expect(stage(observed) == 1)
        #expect(observed.problem?.contains("cannot deliver certificates to orders-0") == true)
    }

    // MARK: - Provided certificates

    enum Defect: String, CaseIterable {
        case wrongKey = "spec.tls.provided.server: tls.key is not the key of tls.crt"
        case wrongCA = "spec.tls.provided.server: ca.crt does not verify tls.crt"
        case expired = "spec.tls.provided.server: tls.crt expired at"
        case early = "spec.tls.provided.server: tls.crt is not valid before"
        case wrongName = "spec.tls.provided.server: tls.crt does not cover 192.0.2.1"
        case wrongUsage = "spec.tls.provided.peer: tls.crt lacks the key usage clientAuth"
        case notPEM = "spec.tls.provided.operator: cannot parse ca.crt"
        case missing = "/operator/tls.crt"
    }

    @Test(arguments: Defect.allCases)
    func `defective provided certificates are reported, and the last good ones stay in use`(
        defect: Defect
    ) async throws {
        let bench = try CertificateBench()
        let ca = try bench.authority("client")
        let peerCA = try bench.authority("peer")
        try bench.provide(client: ca, peer: peerCA)
        let hash = try await bench.roll().trustHash
        let good = try bench.file("server.pem")
        // All three are renewed, and one has the defect.
        try bench.provide(client: ca, peer: peerCA)
        let root = CertificateBench.providedRoot
        switch defect {
        case .wrongKey: try bench.write(try bench.leaf(from: ca).key, to: root + "/server/tls.key")
        case .wrongCA: try bench.provide("server", try bench.leaf(from: peerCA), trusting: ca)
        case .expired, .early:
            let leaf = try bench.leaf(from: ca, inDays: defect == .early ? 1 : -91)
            try bench.provide("server", leaf, trusting: ca)
        case .wrongName:
            let leaf = try bench.leaf(from: ca, hosts: ["192.0.2.9"])
            try bench.provide("server", leaf, trusting: ca)
        case .wrongUsage:
            let leaf = try bench.leaf(from: peerCA, usages: [.server])
            try bench.provide("peer", leaf, trusting: peerCA)
        case .notPEM: try bench.write("text", to: root + "/operator/ca.crt")
        case .missing: try bench.disk.remove(root + "/operator/tls.crt")
        }
        try bench.disk.removeAll(bench.pki + "/members")
        bench.restartOperator()
        let observed = try await bench.reconcile()
        let problem = try #require(observed.problem)
        #expect(problem.contains(defect.rawValue), "\(problem)")
        #expect(observed.trustHash == hash)
        #expect(try bench.file("server.pem") == good)

        try bench.provide(client: ca, peer: peerCA)
        let repaired = try await bench.reconcile()
        #expect(repaired.problem == nil && repaired.rotation == nil)
        #expect(try bench.file("server.pem") != good)
    }

    @Test func `no certificates are delivered until the provided ones are complete and valid`()
        async throws
    {
        let bench = try CertificateBench()
        try bench.provide(client: try bench.authority("c"), peer: try bench.authority("p"))
        try bench.disk.remove(CertificateBench.providedRoot + "/peer/tls.key")
        let observed = try await bench.reconcile()
        #expect(observed.trustHash == nil && observed.problem != nil)
        #expect(try bench.disk.status(bench.pki) == nil)
    }

    @Test func `a changed provided CA starts a rotation, and changing it back cancels it`()
        async throws
    {
        let bench = try CertificateBench()
        let ca = try bench.authority("client")
        let peerCA = try bench.authority("peer")
        try bench.provide(client: ca, peer: peerCA)
        let hash = try await bench.roll().trustHash
        let peer = try bench.file("peer.pem")
        try bench.provide(client: ca, peer: try bench.authority("new peer"))
        let changed = try await bench.roll()
        #expect(stage(changed) == 1)
        #expect(try bench.file("peer.pem") == peer)
        try bench.provide(client: ca, peer: peerCA)
        let reverted = try await bench.reconcile()
        #expect(reverted.rotation == nil && reverted.trustHash == hash)
    }
}
