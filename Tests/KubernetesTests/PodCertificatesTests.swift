import Adapters
import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import KubernetesAPI
import KubernetesRuntime
import PKI
import StorageDoubles
import Synchronization
import TLS
import Testing

@Suite struct PodCertificatesTests {
    private static let files = "/volume/clusters/default/orders/pki/members/orders-0"
    private static let revocationList = "/volume/clusters/default/orders/pki/client.crl"
    private static let host = "orders-0.orders-peers.default.svc"

    private func file(_ name: String, _ bench: SecurityBench) throws -> String {
        String(decoding: try bench.pod.disk.read("\(Self.files)/\(name)"), as: UTF8.self)
    }

    @Test
    func `a cluster without TLS accesses no Secret but the one for operator-to-Pod connections`()
        async throws
    {
        var bench = try await SecurityBench()
        bench.record.accepted.spec.tls.mode = .disabled
        let observed = try await bench.reconcile()
        #expect(observed == nil)
        #expect(Set(bench.secretRequests) == ["secrets/orders-agent"])
        let port: Object? = bench.server.object("services/orders")["spec", "ports"].items.first
        #expect(port?.fields.keys.sorted() == ["name", "port"])
    }

    @Test
    func `applications and the operator get the CA that verifies the members' server certificate`()
        async throws
    {
        let bench = try await SecurityBench()
        let observed = try #require(try await bench.reconcile())
        #expect(observed.problem == nil)
        #expect(bench.secret("orders-pki")["metadata", "ownerReferences"].isNull)
        let keys: [String] = bench.secret("orders-client")["data"].fields.keys.sorted()
        #expect(keys == ["ca.crt", "gateway.crt", "gateway.key", "tls.crt", "tls.key"])

        let served = try file("server.pem", bench)
        let trusted = try #require(bench.value("ca.crt", of: "orders-client"))
        let now = SecurityBench.now.seconds
        try Certificate.verify(chain: served, trusting: trusted, usage: .server, at: now)
        let certificate = try Certificate(pem: served)
        #expect(certificate.covers(host: Self.host))
        #expect(certificate.covers(host: "orders.default.svc"))
        let settings: TLSSettings? = try bench.runtime.access.tls?()
        #expect(settings?.trustedCAs == PEMSource.text(trusted))

        let requests = bench.secretRequests
        try await bench.reconcile()
        #expect(bench.secretRequests == requests)
    }

    @Test
    func `changing secretKeyAliases updates the client Secret and keeps keys added by hand`()
        async throws
    {
        var bench = try await SecurityBench()
        bench.record.accepted.spec.tls.secretKeyAliases = ["old.crt": "ca.crt"]
        try await bench.reconcile()
        var secret = bench.secret("orders-client")
        secret["data", "by-hand"] = secret["data", "ca.crt"]
        bench.put(secret, as: "orders-client")

        var next = try await SecurityBench(after: bench)
        next.record.accepted.spec.tls.secretKeyAliases = ["etcd-client.key": "tls.key"]
        try await next.reconcile()
        let data = next.secret("orders-client")["data"]
        #expect(data["etcd-client.key"] == data["tls.key"] && !data["tls.key"].isNull)
        #expect(data["old.crt"].isNull && data["by-hand"] == data["ca.crt"])
    }

    @Test
    func `the admin Secret holds a working client CA, and is deleted when adminSecret is unset`()
        async throws
    {
        var bench = try await SecurityBench()
        bench.record.accepted.spec.tls.adminSecret = true
        #expect(try await bench.reconcile()?.problem == nil)
        func value(_ key: String) throws -> String {
            try #require(bench.value(key, of: "orders-admin"))
        }
        let root = try value("tls.crt")
        #expect(try Certificate(pem: root).commonName == "root")
        let now = SecurityBench.now.seconds
        let authority = try CertificateAuthority(certificate: value("ca.crt"), key: value("ca.key"))
        let tenant = try authority.issue(
            name: "tenant",
            hosts: [],
            usages: [.client],
            validity: .seconds(60),
            now: now
        )
        let trusted = try file("client-ca.pem", bench)
        for chain in [root, tenant.certificate] {
            try Certificate.verify(chain: chain, trusting: trusted, usage: .client, at: now)
        }

        var next = try await SecurityBench(after: bench)
        try await next.reconcile()
        #expect(try value("tls.crt") == root)
        next = try await SecurityBench(after: next)
        next.record.accepted.spec.tls.adminSecret = nil
        try await next.reconcile()
        #expect(next.secret("orders-admin").isNull)
    }

    @Test func `certificates have the cluster domain and the Service's external names`()
        async throws
    {
        var bench = try await SecurityBench()
        bench.record.accepted.spec.clusterDomain = "corp.test"
        bench.record.accepted.spec.service.type = "LoadBalancer"
        bench.record.accepted.spec.service.annotations = [
            "external-dns.alpha.kubernetes.io/hostname": "etcd.example.com., not a/name",
            "external-dns.kubernetes.io/hostname": "new.example.com",
        ]
        try await bench.reconcile()
        bench.server.state.withLock { state in
            state.objects["services/orders"]?["status", "loadBalancer", "ingress"] = [
                ["ip": "192.0.2.7"]
            ]
            state.now += .seconds(10)
        }
        try await bench.reconcile()
        let certificate = try Certificate(pem: try file("server.pem", bench))
        let names = ["orders.default.svc.corp.test", "etcd.example.com", "new.example.com"]
        for host in names + ["192.0.2.7"] {
            #expect(certificate.covers(host: host), "\(host)")
        }
    }

    @Test
    func `a member starts with its certificate files, even without the operator`() async throws {
        var bench = try await SecurityBench()
        try await bench.launchWithTLS()
        bench.record.members[0].launched = false
        try await bench.runtime.volumes.memberData.stamp("orders-0", in: bench.record)
        _ = try await bench.runtime.start(
            bench.record.members[0],
            binary: "a",
            arguments: ["--name=orders-0"],
            as: .new
        )
        try bench.pod.disk.createDirectory(AgentFixture.memberPath + "/data/member/wal")
        try bench.pod.disk.replace(AgentFixture.memberPath + "/data/member/wal/0.wal", with: [])
        let restarted = try AgentFixture(on: bench.pod.disk)
        #expect(try await restarted.restarts(after: 30))
        let arguments: [String] = restarted.container.starts.last ?? []
        #expect(arguments.contains("--cert-file=\(Self.files)/server.pem"))
        #expect(arguments.contains("--client-crl-file=\(Self.revocationList)"))

        try await bench.reconcile()
        let port: Object? = bench.server.object("services/orders")["spec", "ports"].items.first
        #expect(port?["appProtocol"].stringValue == "https")
    }

    @Test func `a lost revocation list is written again, and outlasts the member's files`()
        async throws
    {
        var bench = try await SecurityBench()
        try await bench.reconcile()
        let list = try bench.pod.disk.read(Self.revocationList)
        try bench.pod.disk.removeAll(Self.revocationList)
        try await bench.reconcile()
        #expect(try bench.pod.disk.read(Self.revocationList) == list)
        bench.record.accepted.spec.tls.mode = .disabled
        try await bench.reconcile()
        #expect(try bench.pod.disk.read(Self.revocationList) == list)
    }

    @Test
    func `lost certificate files are delivered again, and removed when TLS is off`() async throws {
        var bench = try await SecurityBench()
        try await bench.reconcile()
        let before = try file("peer.pem", bench)
        try bench.pod.disk.removeAll(Self.files + "/peer.pem")
        try await bench.reconcile()
        #expect(try file("peer.pem", bench) == before)
        bench.record.accepted.spec.tls.mode = .disabled
        try await bench.reconcile()
        #expect(try bench.pod.disk.list(Self.files).isEmpty)
    }

    @Test
    func `a running operator restores a deleted CA Secret; a restarted one only reports the loss`()
        async throws
    {
        var bench = try await SecurityBench()
        try await bench.launchWithTLS()
        let data = bench.secret("orders-pki")["data"]
        let served = try file("server.pem", bench)
        bench.put(nil, as: "orders-pki")
        bench.server.advance(60)
        try await bench.reconcile()
        #expect(bench.secret("orders-pki")["data"] == data)

        bench.put(nil, as: "orders-pki")
        let next = try await SecurityBench(after: bench)
        let problem: String = try await next.reconcile()?.problem ?? ""
        #expect(problem.contains("Secret orders-pki, which holds the CAs in use, does not exist"))
        #expect(try await next.reconcile()?.loss?.contains("no client is locked out yet") == true)
        #expect(next.secret("orders-pki").isNull)
        #expect(try file("server.pem", next) == served)
    }

    @Test(arguments: ["orders-pki", "orders-client"])
    func `a user's Secret named like a generated TLS Secret is reported and not overwritten`(
        name: String
    ) async throws {
        let bench = try await SecurityBench()
        bench.putSecret(name, ["tls.key": "theirs"])
        let before = bench.secret(name)
        let problem: String = try await bench.reconcile()?.problem ?? ""
        #expect(problem.contains("Secret \(name) exists but lacks the label"))
        #expect(bench.secret(name) == before)
    }

    @Test func `a CA rotation whose Secret update conflicts is retried`() async throws {
        var bench = try await SecurityBench()
        try await bench.launchWithTLS()
        var changed = bench.secret("orders-pki")
        changed["metadata", "resourceVersion"] = "another"
        bench.put(changed, as: "orders-pki")
        bench.record.accepted.spec.tls.rotateCA = "1"
        let refused = try await bench.reconcile()
        #expect(refused?.problem != nil)
        #expect(bench.secret("orders-pki") == changed)
        let retried = try await bench.reconcile()
        #expect(retried?.rotation?.contains("stage 1") == true)
        let trusted = try #require(bench.value("ca.crt", of: "orders-client"))
        #expect(try Certificate.all(in: trusted).count == 2)
    }

    @Test func `changes to provided TLS Secrets are applied, and invalid ones are ignored`()
        async throws
    {
        var bench = try await SecurityBench()
        let now = SecurityBench.now.seconds
        let authority = try CertificateAuthority.create(name: "own", now: now)
        func secret(_ usages: [CertificateAuthority.Usage]) throws -> [String: String] {
            let hosts = ["*.orders-peers.default.svc"]
            let leaf = try authority.issue(name: "own", hosts: hosts, usages: usages, now: now)
            return [
                "tls.crt": leaf.certificate, "tls.key": leaf.key, "ca.crt": authority.certificate,
            ]
        }
        var tls = ClusterSpec.TLS()
        tls.mode = .provided
        tls.provided.server.secretName = "own"
        tls.provided.peer.secretName = "own"
        tls.provided.operator.secretName = "own"
        bench.record.accepted.spec.tls = tls
        let missing = try #require(try await bench.reconcile())
        #expect(missing.trustHash == nil)
        #expect(missing.problem?.contains("Secret own does not exist") == true)

        bench.putSecret("own", try secret([.server, .client]))
        bench.server.advance(5)
        try await bench.reconcile()
        let first = try file("server.pem", bench)
        #expect(bench.secret("orders-client")["data"].fields.keys.sorted() == ["ca.crt"])

        bench.putSecret("own", try secret([.server]))
        bench.server.advance(60)
        let problem: String = try await bench.reconcile()?.problem ?? ""
        #expect(problem.hasPrefix("spec.tls.provided.server: tls.crt lacks the key usage"))
        #expect(try file("server.pem", bench) == first)

        bench.putSecret("own", try secret([.server, .client]))
        bench.server.advance(60)
        try await bench.reconcile()
        #expect(try file("server.pem", bench) != first)
    }

    @Test func `an agent writes certificates only to their directory`() async throws {
        let pod = try AgentFixture()
        let files = [CertificateFile(name: "../record.json", content: "x")]
        #expect(await pod.failure(.replaceCertificates(files: files), 1) == .refused)
    }
}
