import ClusterAPI
import FoundationEssentials
import Testing
import YAML

/// `spec.tls`, and the fields of `spec.auth` that depend on it.
@Suite struct SecuritySpecTests {
    private static let directories =
        "provided: {server: {directory: s}, peer: {directory: /p}, operator: {directory: /o}}"
    private static let secrets =
        "provided: {server: {secretName: s}, peer: {secretName: p}, operator: {secretName: o}}"

    private func tree(_ spec: String) throws -> FieldTree {
        let text = """
            {apiVersion: etcd-operator.dev/v1alpha1, kind: EtcdCluster,
             metadata: {name: orders}, spec: {\(spec)}}
            """
        let nodes = try Node.parse(text)
        return try #require(nodes.first).tree
    }

    private func decode(_ spec: String) throws -> Decoded<EtcdCluster> {
        EtcdCluster.decode(try tree(spec), in: "/specs")
    }

    private func cluster(_ spec: String) throws -> EtcdCluster {
        let decoded = try decode(spec)
        #expect(decoded.errors.isEmpty, "\(decoded.errors)")
        return try #require(decoded.resource)
    }

    @Test func `a spec without TLS and managed authentication is stored without their fields`()
        throws
    {
        let plain = try cluster("tls: {mode: Disabled}")
        #expect(plain.tree["spec"]?["tls"] == nil)
        #expect(plain.tree["spec"]?["auth"] == nil)
    }

    @Test func `a spec with TLS and authentication is normalized and survives a round trip`() throws
    {
        let spec = """
            tls: {mode: Auto, rotateBefore: 7d, extraNames: [Etcd.Example.com., 10.0.0.1],
                  client: {requireCertificate: false}},
            auth: {enabled: true, rootPassword: {file: root}}
            """
        #expect(try decode(spec).problems.isEmpty)
        let declared = try cluster(spec)
        #expect(declared.spec.tls.extraNames == ["etcd.example.com", "10.0.0.1"])
        #expect(!declared.spec.tls.client.requireCertificate)
        #expect(declared.spec.auth.rootPassword.file == "/specs/root")
        let stored = try JSONEncoder().encode(declared)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: stored) == declared)
    }

    private static let refused: [[String]] = [
        ["tls: {mode: Provided}", "spec.tls.provided"],
        ["tls: {mode: Provided, provided: {server: {directory: /s}}}", "spec.tls.provided"],
        ["tls: {provided: {peer: {}}}", "spec.tls.provided.peer"],
        ["tls: {provided: {peer: {directory: /p, secretName: p}}}", "spec.tls.provided.peer"],
        ["tls: {mode: Auto, extraNames: ['a b']}", "spec.tls.extraNames"],
        ["tls: {mode: Auto, extraNames: [a, A]}", "spec.tls.extraNames"],
        ["tls: {mode: Auto, rotateBefore: 365d}", "spec.tls.rotateBefore"],
        ["tls: {provided: {peer: {directory: /p, keys: {ca: a}}}}", "spec.tls.provided.peer"],
        ["adopt: {statefulSet: etcd}", "spec.adopt.statefulSet"],
        ["auth: {rootPassword: {}}", "spec.auth.rootPassword"],
        ["auth: {rootPassword: {secretKeyRef: {name: a}}}", "spec.auth.rootPassword.secretKeyRef"],
        ["auth: {credentialsSecretRef: {name: a}}", "spec.auth.credentialsSecretRef"],
        ["adopt: {endpoint: 'https://a:2379'}, tls: {mode: Auto}", "spec.adopt.endpoint"],
        ["settings: {extraArgs: {peer-key-file: /k}}", "spec.settings.extraArgs.peer-key-file"],
        ["settings: {extraArgs: {wal-dir: /w}}", "spec.settings.extraArgs.wal-dir"],
    ]

    /// Each row has a spec and the path of its only error.
    @Test(arguments: refused)
    func `an incomplete or unsafe TLS or authentication spec is refused`(row: [String]) throws {
        let paths: [String] = try decode(row[0]).errors.map(\.path)
        #expect(paths == [row[1]])
    }

    private static let accepted: [String] = [
        "auth: {enabled: false}", "auth: {credentialsFile: /root.user}",
        "settings: {extraArgs: {auth-token: simple, peer-cert-allowed-cn: peer}}",
        "adopt: {endpoint: 'https://a:2379'}, tls: {mode: Provided, \(directories)}",
        "network: {address: 10.0.0.1}, tls: {mode: Auto}",
    ]

    @Test(arguments: accepted)
    func `a valid TLS or authentication spec gets no warning`(spec: String) throws {
        let problems = try decode(spec).problems
        #expect(problems.isEmpty, "\(problems)")
    }

    private static let warned: [[String]] = [
        ["tls: {mode: Disabled}, auth: {enabled: true}", "spec.auth.enabled"],
        [
            "auth: {enabled: true}, tls: {mode: Auto, client: {allowPlaintext: true}}",
            "spec.auth.enabled",
        ],
        ["tls: {mode: Disabled, extraNames: [a]}", "spec.tls.extraNames"],
        ["tls: {mode: Disabled, client: {requireCertificate: false}}", "spec.tls.client"],
        ["tls: {mode: Auto, \(directories)}", "spec.tls.provided"],
        ["auth: {rootPassword: {file: /root}}", "spec.auth.rootPassword"],
        [
            "network: {address: 10.0.0.1}, tls: {mode: Auto, client: {allowPlaintext: true}}",
            "spec.network.address",
        ],
    ]

    @Test(arguments: warned)
    func `an unused TLS or auth field, or plaintext on a non-loopback address, gets a warning`(
        row: [String]
    )
        throws
    {
        let paths: [String] = try decode(row[0]).problems.map(\.path)
        #expect(paths == [row[1]])
    }

    @Test func `on Kubernetes only a cluster without TLS gets the open-access warning`() throws {
        let plain = EtcdCluster.decode(served: try tree("tls: {mode: Disabled}"))
        #expect(plain.resource != nil)
        #expect(plain.warnings.first?.message.hasSuffix("set spec.tls.mode to Auto") == true)
        #expect(EtcdCluster.decode(served: try tree("tls: {mode: Auto}")).problems.isEmpty)
    }

    @Test func `certificate directories are valid only outside Kubernetes, and Secrets only on it`()
        throws
    {
        let local = try cluster("tls: {mode: Provided, \(Self.directories)}")
        #expect(local.spec.tls.provided.server.directory == "/specs/s")
        #expect(local.problems(on: .machine).isEmpty)
        #expect(local.problems(on: .kubernetes).count == 3)
        let auth = "auth: {enabled: true, rootPassword: {secretKeyRef: {name: a, key: b}}}"
        let served = try cluster("tls: {mode: Provided, \(Self.secrets)}, \(auth)")
        #expect(served.problems(on: .kubernetes).isEmpty)
        #expect(served.problems(on: .machine).count == 4)
        let user = try cluster("auth: {credentialsSecretRef: {name: a, key: b}}")
        #expect(user.problems(on: .kubernetes).isEmpty)
        #expect(user.problems(on: .machine).count == 1)
    }

    @Test(arguments: [("3.4.23", 1), ("3.4.25", 0), ("3.5.1", 1), ("3.5.8", 0), ("3.6.0", 0)])
    func `allowPlaintext with client TLS is rejected for etcd older than 3.4.25 or 3.5.8`(
        version: String,
        problems: Int
    ) throws {
        var old = ClusterSpec()
        old.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        var new = old
        new.tls.mode = .auto
        let running = [try #require(EtcdVersion(version))]
        let schema = EtcdCluster.schema
        #expect(schema.problems(of: Transition(from: old, to: new, running: running)).isEmpty)
        new.tls.client.allowPlaintext = true
        let found = schema.problems(of: Transition(from: old, to: new, running: running))
        #expect(found.count == problems)
    }

    @Test func `enabling TLS keeps the members' binary`() {
        var secure = ClusterSpec()
        secure.tls.mode = .auto
        #expect(!secure.renewsProgram(of: ClusterSpec()))
    }
}
