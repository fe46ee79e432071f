import EtcdClient
import EtcdProto
import GRPC
import NIOCore
import NIOHTTP1
import TestKit
import Testing

extension RunningMembers {
    @Suite(.timeLimit(.minutes(2))) struct ClientGateTests {
        @Test func `HTTP clients get only probes and metrics until the member has caught up`()
            async throws
        {
            try await TestCluster.with(size: 2) { cluster in
                try await cluster.start(0)
                let port = await cluster.clientPort(0)
                func post(_ route: String) async throws -> Int {
                    let body = Array(#"{"key":"aw==","serializable":true}"#.utf8)
                    return try await PlainHTTP.get(route, port: port, method: .POST, body: body)
                        .status
                }
                for route in ["/v3/kv/range", "/v3/watch", "/v3/lock/unlock", "/unlisted"] {
                    #expect(try await post(route) == 503, "\(route)")
                }
                let readiness = ["/health", "/readyz", "/readyz?exclude=linearizable_read"]
                for route in readiness {
                    #expect(try await PlainHTTP.get(route, port: port).status == 503, "\(route)")
                }
                for route in ["/livez", "/health?serializable=true", "/metrics", "/version"] {
                    #expect(try await PlainHTTP.get(route, port: port).status == 200, "\(route)")
                }
                let health: GRPCHealthCheckResponse = try await cluster.client(0).call(
                    "Health/Check",
                    in: "grpc.health.v1",
                    GRPCHealthCheckRequest()
                )
                #expect(health.status == .notServing)

                try await cluster.start(1)
                try await eventually("the gateway serves") { try await post("/v3/kv/range") == 200 }
                for route in readiness {
                    #expect(try await PlainHTTP.get(route, port: port).status == 200, "\(route)")
                }
            }
        }

        @Test(arguments: [0, 1])
        func `a watch requested before the cluster has a quorum is created once it has one`(
            first: Int
        ) async throws {
            try await TestCluster.with(size: 2) { cluster in
                try await cluster.start(first)
                try await WatchClient.with(port: await cluster.clientPort(first)) { watcher in
                    try await watcher.create("k")
                    try await cluster.start(1 - first)
                    #expect(try await watcher.next().created)
                }
            }
        }

        @Test func `an anonymous watch ends when authentication is enabled`() async throws {
            try await AuthCluster.with { cluster in
                try cluster.start()
                let client = try await cluster.connect()
                try await WatchClient.with(port: cluster.clientPort(0)) { watcher in
                    try await watcher.create("secret")
                    #expect(try await watcher.next().created)
                    try await client.enableAuth()
                    #expect(try await client.logIn("root").put("secret") == "OK")
                    await watcher.expectLoginDemandWithoutEvents()
                }
            }
        }
    }
}
