import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import PKI
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct CertificateIssuingTests {
    @Test func `a client certificate is valid for the client port but not the peer port`()
        async throws
    {
        let bench = try CertificateBench()
        let observed = try await bench.reconcile()
        #expect(observed.problem == nil && observed.rotation == nil)
        #expect(observed.expiresAt?.seconds == bench.now + 365 * CertificateBench.day)
        #expect(try bench.canConnect())
        let clients = try await bench.cluster.certificates.clientCertificates()
        let application = try #require(clients?.application)
        let chain = application.certificate
        let clientCA = try bench.file("client-ca.pem")
        let peerCA = try bench.file("peer-ca.pem")
        #expect(bench.verifies(chain, by: clientCA, as: .client))
        #expect(!bench.verifies(chain, by: clientCA, as: .server))
        #expect(!bench.verifies(chain, by: peerCA, as: .client))
        #expect(try Certificate(pem: chain).commonName == "etcd-operator:application")
        let gateway = try #require(clients?.gateway).certificate
        #expect(try Certificate(pem: gateway).commonName == "")
        #expect(bench.verifies(gateway, by: clientCA, as: .client))
        #expect(!bench.verifies(gateway, by: peerCA, as: .client))
        #expect(!"\(application) \(String(reflecting: clients))".contains("PRIVATE KEY"))
        #expect(!(clientCA + peerCA).contains("PRIVATE KEY"))
    }

    @Test func `certificates of members with a DNS domain cover the names of their Services`()
        async throws
    {
        let slot = ClusterRecord.Slot(member: "orders-0", domain: "orders-peers.shop.svc")
        let bench = try CertificateBench(slots: [slot])
        try await bench.reconcile()
        let own = [slot.address, slot.address + ".cluster.local"]
        let shared = ["orders", "orders.shop", "orders.shop.svc", "orders.shop.svc.cluster.local"]
        let server = try bench.certificate("server.pem")
        for host in own + shared + ["localhost", "127.0.0.1", "::1"] {
            #expect(server.covers(host: host), "\(host)")
        }
        #expect(try bench.certificate("peer.pem").hosts == own)
    }

    @Test func `a certificate is renewed when rotateBefore is reached, and not earlier`()
        async throws
    {
        let bench = try CertificateBench()
        let hash = try await bench.roll().trustHash
        let first = try bench.file("server.pem")
        bench.pass(days: 334)
        bench.restartOperator()
        try await bench.reconcile()
        #expect(try bench.file("server.pem") == first)
        bench.pass(days: 1)
        let observed = try await bench.reconcile()
        #expect(try bench.file("server.pem") != first)
        #expect(observed.trustHash == hash)
        #expect(observed.expiresAt?.seconds == bench.now + 365 * CertificateBench.day)
    }

    @Test func `a rotateBefore longer than the validity does not cause a renewal loop`()
        async throws
    {
        let bench = try CertificateBench()
        bench.tls.rotateBefore = .seconds(5_000 * CertificateBench.day)
        try await bench.roll()
        let syncs = bench.disk.syncs
        bench.pass(days: 1)
        let observed = try await bench.reconcile()
        #expect(observed.rotation == nil)
        #expect(bench.disk.syncs == syncs)
    }

    @Test func `expired and not yet valid certificates are reissued`() async throws {
        let bench = try CertificateBench()
        let hash = try await bench.roll().trustHash
        for days: Int64 in [400, -100] {
            bench.pass(days: days)
            #expect(try !bench.canConnect())
            let observed = try await bench.reconcile()
            #expect(observed.trustHash == hash)
            #expect(try bench.canConnect())
        }
    }

    @Test func `no certificate is replaced when the clock is earlier than the CA's start date`()
        async throws
    {
        let bench = try CertificateBench()
        let hash = try await bench.roll().trustHash
        let server = try bench.file("server.pem")
        bench.pass(days: -2)
        let observed = try await bench.reconcile()
        #expect(observed.problem?.contains("check the clock") == true)
        #expect(observed.trustHash == hash)
        #expect(try bench.file("server.pem") == server)
    }

    @Test func `missing and damaged certificate files are reissued by the same CAs`() async throws {
        let bench = try CertificateBench()
        let hash = try await bench.roll().trustHash
        try bench.disk.removeAll(bench.pki + "/members/orders-1")
        for path in ["members/orders-0/peer.pem", "operator/tls.pem", "issued.json"] {
            try bench.write("damaged", to: "\(bench.pki)/\(path)")
        }
        bench.restartOperator()
        let observed = try await bench.reconcile()
        #expect(observed.trustHash == hash)
        #expect(try bench.canConnect())
    }

    @Test func `a new extraNames entry reissues only the server certificates`() async throws {
        let bench = try CertificateBench()
        try await bench.roll()
        let peer = try bench.file("peer.pem")
        bench.tls.extraNames = ["etcd.example.com"]
        try await bench.reconcile()
        #expect(try bench.certificate("server.pem").covers(host: "etcd.example.com"))
        #expect(try bench.file("peer.pem") == peer)
    }

    @Test func `certificate files are created for new members and deleted for removed ones`()
        async throws
    {
        let bench = try CertificateBench()
        try await bench.roll()
        bench.record.allocateMember(in: .init(address: "192.0.2.2", block: 23_790, number: 2))
        bench.record.forget("orders-0")
        try await bench.reconcile()
        #expect(try bench.disk.list(bench.pki + "/members") == ["orders-1", "orders-2"])
        #expect(try bench.certificate("peer.pem", of: "orders-2").hosts == ["192.0.2.2"])
    }

    @Test func `members do not get a new CA certificate if the operator fails to persist it`()
        async throws
    {
        let bench = try CertificateBench()
        let hash = try await bench.roll().trustHash
        bench.tls.rotateCA = "now"
        bench.disk.failSync()
        let observed = try await bench.reconcile()
        #expect(observed.problem != nil)
        #expect(observed.trustHash == hash)
        #expect(try bench.trustedCount() == 1)
    }

    @Test func `a CA state file in a newer format is reported and left unchanged`() async throws {
        let bench = try CertificateBench()
        try await bench.roll()
        try bench.write("{\"format\":2}", to: bench.pki + "/authority.json")
        let observed = try await bench.reconcile()
        #expect(observed.problem?.contains("unknown format 2") == true)
        #expect(try bench.text("authority.json") == "{\"format\":2}")
    }
}
