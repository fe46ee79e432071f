import ClusterAPI
import ClusterModel
import DiskIO
import Foundation
import PKI
import StorageDoubles
import Testing

/// The effect of certificate changes on running clients.
@Suite struct CertificateClientTests {
    private let bench: CertificateBench
    /// The CA bundle that a client read before the test began.
    private let firstCA: String

    init() async throws {
        bench = try CertificateBench()
        try await bench.roll()
        firstCA = try bench.file("client-ca.pem")
    }

    private func verifiesMembers(_ authorities: String) throws -> Bool {
        bench.verifies(try bench.file("server.pem"), by: authorities, as: .server)
    }

    @discardableResult
    private func finishStage() async throws -> CertificateObservation {
        try await bench.roll()
        bench.pass(days: 7)
        bench.restartOperator()
        try await bench.roll()
        return try await bench.roll()
    }

    @discardableResult
    private func rotate(_ request: String) async throws -> CertificateObservation {
        bench.tls.rotateCA = request
        try await finishStage()
        return try await finishStage()
    }

    @Test func `a client's old ca.crt works through four CA rotations, and the fifth warns first`()
        async throws
    {
        let oldClient = try bench.text("operator/tls.pem")
        for number in 1...4 {
            let observed = try await rotate("\(number)")
            #expect(observed.rotation == nil && observed.clients.warnings.isEmpty)
            #expect(try verifiesMembers(firstCA) && bench.canConnect())
            let padded = oldClient + (try bench.file("server.pem"))
            #expect(!bench.verifies(padded, by: try bench.file("client-ca.pem"), as: .client))
        }
        bench.tls.rotateCA = "5"
        let warned = try await bench.roll()
        #expect(warned.clients.restartBy?.seconds == bench.now + 7 * CertificateBench.day)
        try await finishStage()
        #expect(try !verifiesMembers(firstCA))
    }

    @Test func `an expiring old CA causes a warning, and is then dropped from the chain`()
        async throws
    {
        bench.pass(days: 3_600)
        try await rotate("1")
        bench.pass(days: 10)
        let warned = try await bench.reconcile()
        #expect(try warned.clients.restartBy?.seconds == Certificate(pem: firstCA).notAfter)
        bench.pass(days: 30)
        #expect(try await bench.reconcile().clients.warnings.isEmpty)
        #expect(try Certificate.all(in: bench.file("server.pem")).count == 1)
    }

    @Test
    func `after CA key loss, clients' old ca.crt still works and a restart deadline is reported`()
        async throws
    {
        try await rotate("1")
        try bench.disk.remove(bench.pki + "/authority.json")
        bench.restartOperator()
        #expect(try await bench.roll().clients.restartBy != nil)
        #expect(try verifiesMembers(firstCA))
    }

    @Test
    func `rotating a CA that cannot cross-sign warns that clients must restart within a week`()
        async throws
    {
        let ca = try bench.authority("early release")
        let pair = ["certificate": ca.certificate, "key": ca.key]
        let body: [String: Any] = [
            "current": ["own": ["client": pair, "peer": pair]], "isDroppingTrust": false,
            "retired": ["client": [String](), "peer": []],
        ]
        let document = try JSONSerialization.data(
            withJSONObject: ["format": 1, "body": body] as [String: Any]
        )
        try bench.write(
            String(decoding: document, as: UTF8.self),
            to: bench.pki + "/authority.json"
        )
        #expect(try await bench.roll().rotation == nil)
        bench.tls.rotateCA = "1"
        let warned = try await bench.roll()
        for words in ["not cross-signed", "`-client` Secret", "spec.tls.caGracePeriod"] {
            #expect(warned.clients.warnings.first?.contains(words) == true)
        }
        #expect(warned.clients.restartBy?.seconds == bench.now + 7 * CertificateBench.day)
    }

    @Test(arguments: ["restart", "force", "expiry"])
    func `a CA rotation keeps the old CA while a client still uses it`(until end: String)
        async throws
    {
        var use = ClientCertificateReports.Use()
        (use.name, use.authority) = ("proxy", try Certificate(pem: firstCA).keyID)
        bench.report = .clients([use], uptime: .seconds(3600))
        bench.pass(days: 3_600)
        let waiting = try await rotate("1")
        #expect(waiting.rotation?.contains("waiting for the clients") == true)
        #expect(waiting.clients.outdated.map(\.name) == ["proxy"])
        switch end {
        case "restart": bench.report = .clients([], uptime: .seconds(3600))
        case "force": bench.tls.waitForClients = false
        default: bench.pass(days: 35)
        }
        #expect(try await bench.reconcile().rotation?.contains("stage 3") == true)
    }

    @Test
    func `with upstream etcd, clients are told to restart before their old certificates expire`()
        async throws
    {
        bench.pass(days: 340)
        #expect(try await bench.roll().clients.warnings.isEmpty)
        bench.report = .unsupported
        bench.restartOperator()
        let expiry = CertificateBench.start + 365 * CertificateBench.day
        #expect(try await bench.reconcile().clients.restartBy?.seconds == expiry)
        bench.pass(days: 25)
        #expect(try await bench.reconcile().clients.restartBy == nil)
    }
}
