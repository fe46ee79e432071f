import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// What a cluster gets if its spec omits `spec.tls.mode`.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct DefaultTLSTests {
        private static func spec(_ fields: [String], name: String = RunningCluster.name) -> String {
            """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: \(name) }
            spec:
              network: { basePort: \(RunningCluster.nextPort()) }
              \(fields.joined(separator: "\n  "))
            """
        }

        @Test func `the shortest spec admits no client or peer without a certificate`() async throws
        {
            let cluster = try await RunningCluster.start(spec: Self.spec([]))
            try await cluster.asRoot("put", "key", "value")
            try await cluster.expectClosed()
            await cluster.stop()
        }

        @Test func `dropping the tls line restarts nothing, and opens nothing`() async throws {
            let tls = "tls: { mode: Auto }"
            let text = Self.spec(["replicas: 1", tls])
            let cluster = try await RunningCluster.start(spec: text)
            try await cluster.asRoot("put", "key", "value")
            let before = cluster.members()
            // The other field makes a new generation, which shows that the edit was read.
            try await cluster.edit(replacing: tls, with: "healing: { replaceAfter: 6m }")
            try await cluster.succeed("rollout", "status", "quickstart")
            try await cluster.expectClosed()
            #expect(cluster.members() == before)
            await cluster.stop()
        }

        @Test func `a plaintext cluster is recovered in plaintext at a new site`() async throws {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let fields = try await Self.losePlaintextCluster("quickstart", store: store.path)
            let restore = "restore: { id: new-site, from: { backup: latest } }"
            let cluster = try await RunningCluster.start(spec: Self.spec(fields + [restore]))
            #expect(try await cluster.etcdctl("get", "key") == "key\nvalue\n")
            await cluster.stop()
        }

        @Test func `a plaintext cluster's new standby is promoted in plaintext`() async throws {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let fields = try await Self.losePlaintextCluster("quickstart", store: store.path)
            let text = Self.spec(fields + ["standby: { cluster: quickstart, promote: false }"])
            let cluster = try RunningCluster(spec: text)
            try await eventually("the standby has the backup", within: .seconds(60)) {
                let standby = try cluster.status()["standby"] as? [String: Any]
                return standby?["revision"] as? Int == 2
            }
            try await cluster.edit(replacing: "promote: false", with: "promote: true")
            try await cluster.waitUntilServing()
            #expect(try await cluster.etcdctl("get", "key") == "key\nvalue\n")
            await cluster.stop()
        }

        @Test func `a plaintext cluster's clone is closed`() async throws {
            let store = try TemporaryDirectory("etcd-operator-store")
            defer { store.remove() }
            let fields = try await Self.losePlaintextCluster("origin", store: store.path)
            let restore = "restore: { id: clone, from: { cluster: origin, backup: latest } }"
            let cluster = try await RunningCluster.start(spec: Self.spec(fields + [restore]))
            try await cluster.expectClosed()
            await cluster.stop()
        }

        /// Leaves only a backup with `key`. Returns the cluster's fields, except `tls`.
        private static func losePlaintextCluster(_ name: String, store: String) async throws
            -> [String]
        {
            let backup =
                "backup: { \(RunningCluster.onDemand), store: { file: { path: \(store) } } }"
            let fields = ["replicas: 1", backup]
            let text = spec(fields + [RunningCluster.plaintext], name: name)
            let cluster = try await RunningCluster.start(spec: text)
            try await cluster.asRoot("put", "key", "value")
            try await cluster.succeed("backup", "create", name)
            await cluster.stop()
            return fields
        }
    }
}

extension RunningCluster {
    /// Expects that `key` can be read with a certificate, and that no port answers without one.
    fileprivate func expectClosed() async throws {
        let value = try await asRoot("get", "key")
        #expect(value == "key\nvalue\n")
        let curl = try #require(installed("curl"))
        let listed = try status()["members"] as? [[String: Any]] ?? []
        let urls: [String] = listed.flatMap { member -> [String] in
            ["clientURL", "peerURL"].compactMap { member[$0] as? String }
        }
        try #require(!urls.isEmpty && urls.count == 2 * listed.count)
        for scheme in ["https:", "http:"] {
            for url in urls {
                let target = url.replacing("https:", with: scheme) + "/version"
                let outcome = try await Program.run(
                    curl,
                    ["-sfk", "-m5", "--noproxy", "*", target]
                )
                // With 7, nothing listens there.
                #expect(outcome.status != 0 && outcome.status != 7, "\(target)")
            }
            let endpoint = urls[0].replacing("https:", with: scheme)
            let flags = ["--insecure-skip-tls-verify", "--dial-timeout=2s", "--command-timeout=2s"]
            let read: Program.Outcome = try await etcdctl(
                ["get", "key"] + flags,
                endpoint: endpoint
            )
            #expect(read.status != 0, "\(endpoint)")
        }
    }
}
