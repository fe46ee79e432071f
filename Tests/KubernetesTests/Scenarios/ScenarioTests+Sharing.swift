import Foundation
import TestKit
import Testing

/// Tenants of one cluster, as the manual's page Sharing describes them.
extension ScenarioTests {
    private static let configMaps = "/api/v1/namespaces/default/configmaps"

    @Test(.allScenarios, .kubeLab)
    func `two kube-apiservers share a cluster, and one's prefix is rewound`() async throws {
        let manifest = """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: backups}
            spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
            ---
            \(ScenarioCluster.manifest("""
                {tls: {mode: Auto}, auth: {enabled: true}, backup: {schedule: '@daily', \
                store: {pvc: {claimName: backups}}, continuous: {enabled: true, flushInterval: 1s}}}
                """))
            """
        let files = try TemporaryDirectory("etcd-operator-tenants")
        defer { files.remove() }
        try await ScenarioCluster.run("share", manifest: manifest, access: .secrets) {
            cluster in
            var tenants: [ScenarioTenant] = []
            try await cluster.step("declare three users") {
                for name in ["red", "blue", "old"] {
                    let tenant = ScenarioTenant(name: name, cluster: cluster, root: files.path)
                    try await tenant.declare(prefixes: ["/\(name)/"])
                    tenants.append(tenant)
                }
            }
            let (red, blue, old) = (tenants[0], tenants[1], tenants[2])
            try await red.runAPIServer { redServer in
                try await blue.runAPIServer { blueServer in
                    for (tenant, other) in [(red, blue), (blue, red)] {
                        try #require(try await tenant.mayRead("/\(tenant.name)/"))
                        try #require(try await !tenant.mayRead("/\(other.name)/"))
                    }
                    try await cluster.plugin("usage quickstart --depth 1", prints: "/blue/")
                    try await blueServer.checking(Self.writeAndList) {
                        try await rewind(red, redServer)
                    }
                    try await restore(cluster, changing: blue, deleting: old)
                    try await pollKubernetes("the kube-apiserver writes again") {
                        (try? await Self.writeAndList(on: blueServer)) != nil
                    }
                }
            }
        }
    }

    @Sendable private static func writeAndList(on server: ScenarioAPIServer) async throws {
        let json = #"{"metadata":{"generateName":"probe-"}}"#
        try await server.request("POST", configMaps, json: json)
        try await server.request("GET", configMaps)
    }

    private func rewind(_ tenant: ScenarioTenant, _ server: ScenarioAPIServer) async throws {
        let (cluster, path) = (tenant.cluster, Self.configMaps)
        try await pollKubernetes("the delta log runs") {
            try await cluster.get("{.status.backup.log.revision}") != ""
        }
        let kept = #"{"metadata":{"name":"kept"},"data":{"answer":"42"}}"#
        try await server.request("POST", path, json: kept)
        try await Task.sleep(for: .seconds(3))
        let time = ISO8601DateFormatter().string(from: Date())
        try await Task.sleep(for: .seconds(3))
        try await server.request("DELETE", path)
        try await server.request("POST", path, json: #"{"metadata":{"name":"later"}}"#)
        try await cluster.step("rewind one tenant") {
            try await tenant.patch(#"{"restore":{"id":"undo","to":{"time":"\#(time)"}}}"#)
            try await pollKubernetes("the rewind is done") {
                try await cluster.namespace.get(tenant.object, "{.status.restore.phase}") == "Done"
            }
        }
        // With this version, the list comes from the server's watch cache.
        try await eventually("the watch cache has the rewound ConfigMaps") {
            try await server.request("GET", path + "?resourceVersion=0")
        } until: { (cached: String) in
            cached.contains(#""42""#) && !cached.contains(#""later""#)
        }
    }

    private func restore(
        _ cluster: ScenarioCluster,
        changing tenant: ScenarioTenant,
        deleting old: ScenarioTenant
    )
        async throws
    {
        try await tenant.declare(prefixes: ["/blue/", "/before/"])
        let kept = cluster.writes
        let created = try await cluster.plugin("backup create quickstart")
        let words = created.split(whereSeparator: \.isWhitespace)
        let backup = try #require(words.first { $0.hasPrefix("full-") })
        try await cluster.namespace.kubectl("delete", old.object)
        try await tenant.declare(prefixes: ["/blue/", "/after/"])
        try await pollKubernetes("the deleted user has no access") {
            try await !old.mayRead("/old/")
        }
        try await cluster.step("restore the whole cluster", keeping: kept) {
            try await cluster.patch(#"{"restore":{"id":"back","from":{"backup":"\#(backup)"}}}"#)
            try await pollKubernetes("the cluster is restored") {
                try await cluster.get("{.status.incarnation}") == "2"
            }
            try await cluster.waitUntilReady()
        }
        try #require(try await !tenant.mayRead("/before/"))
        try #require(try await !old.mayRead("/old/"))
        // The restore left the changed user out, and the cluster is Ready without it.
        try await pollKubernetes("the changed user is created again") {
            try await tenant.mayRead("/after/")
        }
        try #require(try await !tenant.mayRead("/before/"))
    }
}
