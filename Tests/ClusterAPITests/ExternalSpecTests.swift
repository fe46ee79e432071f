import ClusterAPI
import Testing
import YAML

@Suite struct ExternalSpecTests {
    private static let store = "backup: {store: {file: {path: /backups}}}"
    private static let plain = #"external: {endpoints: ["http://a:2379"]}"#

    private func tree(_ spec: String) throws -> FieldTree {
        let text = """
            {apiVersion: etcd-operator.dev/v1alpha1, kind: EtcdCluster,
              metadata: {name: orders}, spec: {\(spec)}}
            """
        let nodes = try Node.parse(text)
        return try #require(nodes.first).tree
    }

    private func cluster(_ spec: String) throws -> EtcdCluster {
        let decoded = EtcdCluster.decode(try tree("\(spec), \(Self.store)"))
        return try #require(decoded.resource, "\(decoded.problems)")
    }

    private func refusals(_ spec: String, on runtime: RuntimeKind = .machine) throws -> [String] {
        try cluster(spec).problems(on: runtime).filter { $0.severity == .error }
            .map { "\($0.path): \($0.message)" }
    }

    @Test
    func `an external etcd's spec may name certificate and credentials files outside Kubernetes`()
        throws
    {
        let spec = """
            external: {endpoints: ["https://a:2379"],
              tls: {caFile: /ca.crt, certFile: /a.crt, keyFile: /a.key}},
              auth: {credentialsFile: /login}
            """
        #expect(try refusals(spec) == [])
        #expect(try cluster(spec).spec.external?.keyFile == "/a.key")
    }

    @Test func `an external etcd refuses a metrics port only if its spec states one`() throws {
        #expect(try cluster(Self.plain).spec.settings.separateMetricsPort == nil)
        let found = try refusals("\(Self.plain), settings: {separateMetricsPort: true}")
        #expect(found.contains { $0.hasPrefix("spec.settings.separateMetricsPort: ") })
    }

    @Test(arguments: [
        ("external: {}, \(store)", "requires endpoints"), (plain, "requires spec.backup.store"),
    ])
    func `an external etcd's spec requires endpoints and a backup store`(spec: String, says: String)
        throws
    {
        let errors = EtcdCluster.decode(try tree(spec)).errors
        #expect(errors.contains { $0.message.contains(says) }, "\(errors)")
    }

    @Test(arguments: [
        ("replicas: 5", "spec.replicas", "remove it"),
        ("storage: {quota: 4Gi}", "spec.storage.quota", "remove it"),
        ("tls: {mode: Auto}", "spec.tls.mode", "spec.external.tls"),
        ("restore: {id: r, from: {backup: latest}}", "spec.restore.", "--only-prefix"),
    ])
    func `an external etcd's spec is rejected if it sets a field meant for operator-run members`(
        field: String,
        path: String,
        advice: String
    ) throws {
        let found = try refusals("\(Self.plain), \(field)")
        #expect(found.count == 1, "\(found)")
        let refusal = try #require(found.first)
        #expect(refusal.hasPrefix(path))
        #expect(refusal.contains("needs members that the operator runs"))
        #expect(refusal.contains(advice))
    }

    @Test(arguments: [
        (#"["http://a:2379", "https://b:2379"]"#, false, "mixes http and https"),
        (#"["http://a:2379"], tls: {caFile: /ca.crt}"#, false, "no effect on http"),
        (#"["https://a:2379"], tls: {certFile: /a.crt}"#, false, "both certFile and keyFile"),
        (#"["https://a:2379"], tls: {secretName: s}"#, false, "only on Kubernetes"),
        (#"["https://a:2379"], tls: {caFile: /ca.crt}"#, true, "do not apply on Kubernetes"),
    ])
    func `unusable TLS settings for an external etcd are rejected`(
        endpoints: String,
        onKubernetes: Bool,
        says: String
    ) throws {
        let spec = "external: {endpoints: \(endpoints)}"
        let found = try refusals(spec, on: onKubernetes ? .kubernetes : .machine)
        #expect(found.count == 1 && found[0].contains(says), "\(found)")
    }

    @Test func `endpoints can be edited, but spec.external cannot be added or removed`() throws {
        let external = try cluster(Self.plain).spec
        var (moved, managed) = (external, external)
        moved.external?.endpoints = ["http://b:2379"]
        managed.external = nil
        func refused(_ old: ClusterSpec, _ new: ClusterSpec) -> [String] {
            EtcdCluster.schema.problems(of: Transition(from: old, to: new)).map(\.path)
        }
        #expect(refused(external, moved) == [])
        #expect(refused(external, managed) == ["spec.external"])
        #expect(refused(managed, external) == ["spec.external"])
    }
}
