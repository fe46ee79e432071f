import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TestKit
import Testing

/// What a client without a certificate gets from a member's Pod. Only the lab routes to Pods.
struct ScenarioPorts {
    private static let health: Set<String> = ["/health", "/livez", "/readyz"]
    private static let post = ["--data", "{}"]
    /// Each path with curl's options: those of etcd's client and peer ports, and the agent's.
    private static let requests: [(path: String, options: [String])] = [
        ("/health", []), ("/livez", []), ("/readyz", []), ("/metrics", []), ("/version", []),
        ("/members", []), ("/v3/cluster/member/list", post), ("/v1/observe", post),
    ]

    private let host: String

    init(of cluster: String, in namespace: ScenarioNamespace) async throws {
        let pods = try await namespace.pods(
            "etcd-operator.dev/cluster=\(cluster),etcd-operator.dev/member"
        )
        guard let pod = pods.first(where: { $0.isReady }) else {
            throw ScenarioFailure("\(cluster) has no ready Pod")
        }
        let address = try await namespace.get("pod/\(pod.name)", "{.status.podIP}")
        host = address.contains(":") ? "[\(address)]" : address
    }

    /// Checks the ports of clients, peers, the agent and transfers. The last one listens only
    /// during a transfer.
    func requireClosed() async throws {
        // The probes' port also shows that the Pod is reachable.
        try await requireServed(on: 2382, "/livez", atMost: Self.health)
        for port in [2379, 2380, 2381, 2383] {
            for scheme in ["http", "https"] {
                let paths = try await served(scheme, port)
                guard paths.isEmpty else {
                    throw ScenarioFailure("port \(port) serves \(paths.sorted()) over \(scheme)")
                }
            }
        }
        try await requireNoGRPC(on: 2379)
    }

    func requireOnlyHealthAndMetrics() async throws {
        try await requireServed(on: 2384, "/metrics", atMost: Self.health.union(["/metrics"]))
        try await requireNoGRPC(on: 2384)
    }

    private func requireNoGRPC(on port: Int) async throws {
        let endpoint = "http://\(host):\(port)"
        let client = EtcdClient(endpoint: endpoint, group: MultiThreadedEventLoopGroup.singleton)
        var request = PutRequest()
        request.key = Data("probe".utf8)
        let response = try? await client.put(request, timeout: .seconds(2))
        await client.close()
        if response != nil { throw ScenarioFailure("port \(port) takes a write in plaintext") }
    }

    private func requireServed(on port: Int, _ path: String, atMost allowed: Set<String>)
        async throws
    {
        let paths = try await served("http", port)
        guard paths.contains(path), paths.isSubset(of: allowed) else {
            throw ScenarioFailure("port \(port) serves \(paths.sorted())")
        }
    }

    /// The paths whose request gets the status 200.
    private func served(_ scheme: String, _ port: Int) async throws -> Set<String> {
        let curl = try #require(installed("curl"))
        let common = ["-skg", "-m5", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"]
        var paths: Set<String> = []
        for (path, options) in Self.requests {
            let url = "\(scheme)://\(host):\(port)\(path)"
            let outcome = try await Program.run(curl, common + options + [url])
            if outcome.output == "200" { paths.insert(path) }
        }
        return paths
    }
}
