import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Encoding
import PKI
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct CertificateRevocationTests {
    private typealias Files = [String: String]

    private func issue(
        _ bench: CertificateBench,
        _ name: String = "shop",
        held: Files = [:],
        uid: String = "1",
        rotation: String? = nil
    ) async throws -> Files {
        let user = CertificateHolder(name: name, uid: uid, rotation: rotation, storedRotation: nil)
        let now = Timestamp(seconds: bench.now)
        var files = try await bench.manager.files(for: user, held: held, in: bench.record, at: now)
        files["username"] = name
        return files
    }

    private func delete(_ names: [String], _ bench: CertificateBench) async throws {
        try await bench.manager.revoke(users: names, at: Timestamp(seconds: bench.now))
    }

    private func serials(_ all: Files...) throws -> [String] {
        try all.map { try Certificate(pem: $0["tls.crt"] ?? "").serialNumber }.sorted()
    }

    /// The serial numbers that members get from a restarted operator.
    private func revoked(_ bench: CertificateBench) async throws -> [String] {
        bench.restartOperator()
        try await bench.reconcile()
        let list = RevocationList(text: try bench.file(RevocationList.fileName))
        let stored = try bench.disk.read(bench.pki + "/client.crl")
        #expect(stored == list.der)
        return list.serialNumbers
    }

    /// Restarts the operator without `users.json`, as in an upgrade from 0.5.0.
    private func upgrade(_ bench: CertificateBench, users: [String]) async throws {
        try bench.disk.remove(bench.pki + "/users.json")
        bench.record.inherit(UserLedger(names: users))
        bench.record.ownUsers = users
        bench.restartOperator()
        try await bench.reconcile()
    }

    @Test func `deleting a user revokes its certificate and the renewed one until they expire`()
        async throws
    {
        let bench = try CertificateBench()
        let hash = try await bench.roll().trustHash
        let first = try await issue(bench)
        bench.pass(days: 340)
        let second = try await issue(bench, held: first)
        _ = try await issue(bench, "mail")
        #expect(try await revoked(bench) == [])

        try await delete(["shop"], bench)
        let both = try serials(first, second)
        #expect(try await revoked(bench) == both)
        #expect(try await bench.reconcile().trustHash == hash)

        bench.pass(days: 30)
        try await delete([], bench)
        let last = try serials(second)
        #expect(try await revoked(bench) == last)
    }

    @Test func `a new rotatePassword revokes the certificate once, even if saving is retried`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        let first = try await issue(bench)
        let second = try await issue(bench, held: first, rotation: "a")
        let retried = try await issue(bench, held: first, rotation: "a")
        #expect(second != first && retried == second)
        let expected = try serials(first)
        #expect(try await revoked(bench) == expected)
        #expect(try await issue(bench, held: second, rotation: "a") == second)
    }

    @Test func `an EtcdUser with a new UID keeps the certificate only if it has the credentials`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        let first = try await issue(bench)
        #expect(try await issue(bench, held: first, uid: "2") == first)
        #expect(try await issue(bench, uid: "3") != first)
        let expected = try serials(first)
        #expect(try await revoked(bench) == expected)
    }

    @Test func `a certificate that a user holds at an upgrade is revoked with the user`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        let first = try await issue(bench)
        try await upgrade(bench, users: ["shop"])
        #expect(try await issue(bench, held: first) == first)
        try await delete(["shop"], bench)
        #expect(try await issue(bench) != first)
        let expected = try serials(first)
        #expect(try await revoked(bench) == expected)
    }

    @Test func `a name with an unrecorded certificate is refused until the CAs are rotated`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        try await upgrade(bench, users: ["shop"])
        let refused: Files? = try? await issue(bench)
        #expect(refused == nil)
        #expect(try await issue(bench, "mail")["tls.crt"] != nil)

        bench.tls.rotateCA = "1"
        for _ in 0..<6 {
            try await bench.roll()
            bench.pass(days: 8)
        }
        try await delete([], bench)
        #expect(try await issue(bench)["tls.crt"] != nil)
    }

    @Test func `a member gets the revocation list's flag only together with the file`() async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        let pki = bench.cluster.certificates
        let path = bench.pki + "/client.crl"
        let arguments = ["--trusted-ca-file=/ca"]
        try bench.disk.remove(path)
        let flags = pki.prepareRevocationList(for: "orders-0", arguments: arguments)
        #expect(flags == ["--client-crl-file=\(path)"])
        #expect(try bench.disk.status(path) != nil)
        #expect(pki.prepareRevocationList(for: "orders-0", arguments: []).isEmpty)
        try bench.disk.remove(bench.pki + "/members/orders-0/" + RevocationList.fileName)
        #expect(pki.prepareRevocationList(for: "orders-0", arguments: arguments).isEmpty)
    }

    @Test func `the revocation list is valid DER, also with damaged lines`() {
        let empty: String =
            "304a3038020101300a06082a8648ce3d04030230183116301406035504030c0d657463642d6f7065726174"
            + "6f72170d3730303130313030303030305a300a06082a8648ce3d04030203020000"
        #expect(hexadecimal(RevocationList(text: "").der) == empty)
        #expect(hexadecimal(RevocationList(text: "zz\n123\n00\n").der) == empty)
        #expect(hexadecimal(RevocationList(text: "80\n").der).contains("301302020080170d"))
        let long = RevocationList(serialNumbers: (10..<30).map { "\($0)" })
        #expect(hexadecimal(long.der).hasPrefix("308201e0308201cc"))
    }
}
