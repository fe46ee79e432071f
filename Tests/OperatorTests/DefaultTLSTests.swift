import Adapters
import ClusterAPI
import ClusterModel
import TestKit
import Testing

/// Leaving out `spec.tls.mode` never opens a cluster, and locks no client out.
@Suite struct DefaultTLSTests {
    /// A cluster that accepts specs as the worker does, and stores its record after each.
    private struct Cluster {
        let isServed: Bool
        var record: ClusterRecord
        var warnings: [String] = []

        var tls: ClusterSpec.TLS { record.accepted.spec.tls }

        init(_ spec: String, isServed: Bool) throws {
            self.isServed = isServed
            let new = try #require(try Self.decode(spec, isServed, nil).resource)
            let slot = ClusterRecord.Slot(address: "127.0.0.1", block: 23_790, number: 0)
            record = ClusterRecord(cluster: new, uid: "u", token: "t", slots: [slot], source: "")
            try accept(spec)
        }

        mutating func accept(_ spec: String) throws {
            let new = try #require(try Self.decode(spec, isServed, nil).resource)
            let resolved = try record.resolve(new) { try? Self.decode(spec, isServed, $0) }
            record.accept(resolved.cluster)
            record.defaults.spec.tls = resolved.defaultTLS
            warnings = resolved.warnings.filter { $0.path == "spec.tls.mode" }.map(\.message)
            record = try JSON.decode(ClusterRecord.self, from: JSON.encode(record, pretty: false))
        }

        private static func decode(_ spec: String, _ isServed: Bool, _ defaults: EtcdCluster?)
            throws -> Decoded<EtcdCluster>
        {
            let json = """
                {"apiVersion": "\(EtcdCluster.apiVersion)", "kind": "EtcdCluster",
                 "metadata": {"name": "orders"}, "spec": {\(spec)}}
                """
            let tree = try JSON.decode(FieldTree.self, from: Array(json.utf8))
            return isServed
                ? EtcdCluster.decode(served: tree, defaults: defaults)
                : EtcdCluster.decode(tree, defaults: defaults)
        }
    }

    private static let plaintext = #""tls": {"mode": "Disabled"}"#

    @Test(arguments: [true, false])
    func `a new cluster requires client certificates`(isServed: Bool) throws {
        let cluster = try Cluster("", isServed: isServed)
        #expect(cluster.tls.mode == .auto && !cluster.tls.servesPlaintext)
        #expect(cluster.tls.client.requireCertificate && cluster.warnings.isEmpty)
    }

    @Test(arguments: [true, false])
    func `a plaintext cluster stays so without the mode, and is told what to add`(isServed: Bool)
        throws
    {
        var cluster = try Cluster(Self.plaintext, isServed: isServed)
        #expect(!cluster.tls.isEnabled && cluster.warnings.isEmpty)
        try cluster.accept("")
        #expect(!cluster.tls.isEnabled)
        #expect(cluster.warnings.first?.contains("tls: {mode: Disabled}") == true)
        try cluster.accept(#""tls": {"mode": "Auto"}"#)
        try cluster.accept("")
        #expect(cluster.tls.mode == .auto && cluster.warnings.isEmpty)
    }

    @Test(arguments: [true, false])
    func `dropping the section keeps all its settings, until the mode is stated`(isServed: Bool)
        throws
    {
        let source = isServed ? #"{"secretName": "mine"}"# : #"{"directory": "/mine"}"#
        let spec = """
            "tls": {"mode": "Provided", "client": {"allowPlaintext": true},
              "provided": {"server": \(source), "peer": \(source), "operator": \(source)}}
            """
        var cluster = try Cluster(spec, isServed: isServed)
        let before = cluster.tls
        try cluster.accept("")
        #expect(cluster.tls == before && before.mode == .provided)
        #expect(cluster.warnings.first?.contains("allow plaintext") == true)
        try cluster.accept(#""tls": {"client": {"allowPlaintext": false}}"#)
        #expect(!cluster.tls.servesPlaintext && cluster.tls.provided == before.provided)
        try cluster.accept(#""tls": {"mode": "Auto"}"#)
        #expect(cluster.tls == ClusterDefaults.current.spec.tls)
    }

    @Test(arguments: [true, false])
    func `a setting beside the default mode ends with its line`(isServed: Bool) throws {
        var cluster = try Cluster(
            #""tls": {"client": {"allowPlaintext": true}}"#,
            isServed: isServed
        )
        #expect(cluster.tls.isEnabled && cluster.tls.servesPlaintext)
        try cluster.accept("")
        #expect(!cluster.tls.servesPlaintext)
    }

    @Test func `an adopted or external cluster gets no TLS of its own`() throws {
        let adopt = #""adopt": {"endpoint": "http://127.0.0.1:2379"}"#
        #expect(try !Cluster(adopt, isServed: false).tls.isEnabled)
        var planned = try Cluster("", isServed: false)
        try planned.accept(adopt)
        #expect(!planned.tls.isEnabled)
        let external = try Cluster(
            #""external": {"endpoints": ["http://127.0.0.1:2379"]}, "#
                + #""backup": {"schedule": "@daily", "store": {"file": {"path": "/backups"}}}"#,
            isServed: false
        )
        #expect(!external.tls.isEnabled && external.warnings.isEmpty)
    }

    @Test func `a record of 0.5.0 keeps the TLS that its spec stated`() async throws {
        let file = "state/clusters/default/secure/cluster.json"
        let directory = try await unpackRelease("5f462170", only: [file])
        defer { directory.remove() }
        var cluster = try Cluster("", isServed: false)
        let bytes = try readFile("\(directory.path)/\(file)")
        cluster.record = try StateFile.decode(ClusterRecord.self, from: bytes)
        let before = cluster.tls
        try cluster.accept("")
        #expect(before.isEnabled && cluster.tls == before)
    }

    @Test func `a planned cluster gives back the plaintext of backups that it does not use`() throws
    {
        var cluster = try Cluster("", isServed: false)
        var past = InheritedMetadata()
        past.defaults = .current
        past.defaults?.admitClients(of: ClusterSpec())
        cluster.record.apply([.inheritance(past)])
        try cluster.accept("")
        #expect(!cluster.tls.isEnabled)
        cluster.record.apply([.inheritance(InheritedMetadata())])
        try cluster.accept("")
        #expect(cluster.tls.mode == .auto)
    }
}
