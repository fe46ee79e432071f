import EtcdClient
import EtcdProto
import FoundationEssentials
import NIOCore
import NIOHTTP1
import NIOPosix
import TestKit
import Testing

extension RunningMembers {
    /// What the conformance scenarios cannot show of the JSON gateway.
    @Suite(.timeLimit(.minutes(2))) struct GatewayTests {
        private func withMember(
            _ flags: [String] = [],
            _ body: (_ port: Int, _ client: EtcdClient) async throws -> Void
        ) async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.start(0, extra: flags)
                _ = try await cluster.leader()
                let port = await cluster.clientPort(0)
                let client = await cluster.client(0)
                // A member knows its leader before it is ready. Until then, HTTP routes return 503.
                try await eventually("the member serves") {
                    (try? await client.range(RangeRequest("a"))) != nil
                }
                try await body(port, client)
            }
        }

        private func post(
            _ path: String,
            _ json: String,
            _ port: Int,
            headers: HTTPHeaders = [:]
        ) async throws -> PlainHTTP.Answer {
            let body = Array(json.utf8)
            return try await PlainHTTP.get(
                path,
                port: port,
                method: .POST,
                headers: headers,
                body: body
            )
        }

        /// Sends a request and leaves its connection open.
        private func open(_ path: String, _ json: String, _ port: Int) async throws -> any Channel {
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connect(host: "127.0.0.1", port: port).get()
            let head = "POST \(path) HTTP/1.1\r\nHost: x\r\nContent-Length: \(json.utf8.count)"
            try await channel.writeAndFlush(ByteBuffer(string: "\(head)\r\n\r\n\(json)")).get()
            return channel
        }

        private func awaitKeys(_ count: Int64, _ client: EtcdClient) async throws {
            var request = RangeRequest("l/")
            request.rangeEnd = Data("l0".utf8)
            try await eventually("the lock has \(count) keys") {
                try await client.range(request).count == count
            }
        }

        @Test func `JSON gateway errors have etcd's body and status`() async throws {
            try await withMember { port, _ in
                let empty = try await post("/v3/kv/put", "", port)
                let text = #""etcdserver: key is not provided""#
                #expect(empty.status == 400)
                #expect(empty.body == #"{"error":\#(text),"code":3,"message":\#(text)}"#)
                let malformed: [String] = [
                    "x", "[]", "{", #"{"key":"!"}"#, #"{"key":"YQ==","sort_order":"descend"}"#,
                    #"{"key":"\"#,
                ]
                for json in malformed {
                    let answer = try await post("/v3/kv/range", json, port)
                    #expect(answer.status == 400, "\(json)")
                    #expect(answer.body.contains(#""code":3"#), "\(json)")
                }
                let many = try await post("/v3/watch", String(repeating: "{}", count: 10_001), port)
                #expect(many.status == 429)
            }
        }

        @Test func `JSON escapes are decoded, and are valid only inside strings`() async throws {
            try await withMember { port, client in
                let put = #"{"k\u0065y":"YQ\u003d\u003D","value":"\u0059g==","x":"\\u0041\u0022"}"#
                #expect(try await post("/v3/kv/put", put, port).status == 200)
                let stored = try await client.range(RangeRequest("a"))
                #expect(stored.values == ["b"])
                for json in [#"{"key":"YQ\\u003d="}"#, #"{"key"\u003a"YQ=="}"#] {
                    #expect(try await post("/v3/kv/put", json, port).status == 400, "\(json)")
                }
            }
        }

        @Test(arguments: [("3.5", 500), ("3.6", 403)])
        func `a non-root user's bearer token allows Status, but not Hash`(
            version: String,
            refusal: Int
        ) async throws {
            try await withMember(["--compatibility=\(version)", "--bcrypt-cost=4"]) { port, _ in
                let user = #"{"name":"u","password":"pw"}"#
                let steps = [
                    ("user/add", #"{"name":"root","password":"pw"}"#), ("user/add", user),
                    ("user/grant", #"{"user":"root","role":"root"}"#), ("enable", "{}"),
                ]
                for (path, json) in steps {
                    #expect(try await post("/v3/auth/\(path)", json, port).status == 200)
                }
                let login = try await post("/v3/auth/authenticate", user, port).body
                let token = try #require(login.firstMatch(of: /"token":"([^"]+)"/)).1
                let headers: HTTPHeaders = ["Authorization": "Bearer \(token)"]
                #expect(
                    try await post("/v3/maintenance/status", "{}", port, headers: headers).status
                        == 200
                )
                #expect(try await post("/v3/maintenance/status", "{}", port).status == 400)
                #expect(
                    try await post("/v3/maintenance/hash", "{}", port, headers: headers).status
                        == refusal
                )
            }
        }

        @Test func `the JSON gateway accepts a request up to the size limit`() async throws {
            try await withMember(["--max-request-bytes=100000"]) { port, _ in
                // Four characters are three bytes; gRPC's limit is 512 KiB above the request's.
                let cases: [(Int, Int)] = [(120_000, 200), (200_000, 400), (1_000_000, 429)]
                for (length, status) in cases {
                    let value = String(repeating: "A", count: length)
                    let json = #"{"key":"YQ==","value":"\#(value)"}"#
                    let answer = try await post("/v3/kv/put", json, port)
                    #expect(answer.status == status, "\(answer.body)")
                }
            }
        }

        @Test
        func `a client waiting for a lock has its key deleted when it disconnects or times out`()
            async throws
        {
            try await withMember { port, client in
                let lock = #"{"name":"bA=="}"#
                #expect(try await post("/v3/lock/lock", lock, port).status == 200)
                let waiter = try await open("/v3/lock/lock", lock, port)
                try await awaitKeys(2, client)
                try await waiter.close().get()
                try await awaitKeys(1, client)
                let late = try await post(
                    "/v3/lock/lock",
                    lock,
                    port,
                    headers: ["Grpc-Timeout": "200m"]
                )
                #expect(late.status == 504)
                try await awaitKeys(1, client)
            }
        }

        @Test
        func `a JSON gateway call over --max-concurrent-streams waits until another call ends`()
            async throws
        {
            try await withMember(["--max-concurrent-streams=1"]) { port, client in
                let lock = #"{"name":"bA=="}"#
                #expect(try await post("/v3/lock/lock", lock, port).status == 200)
                let waiter = try await open("/v3/lock/lock", lock, port)
                try await awaitKeys(2, client)
                let put = try await open("/v3/kv/put", #"{"key":"YQ=="}"#, port)
                try await Task.sleep(for: .milliseconds(200))
                #expect(try await client.range(RangeRequest("a")).count == 0)
                try await waiter.close().get()
                try await eventually("the put is served") {
                    try await client.range(RangeRequest("a")).count == 1
                }
                try await put.close().get()
            }
        }

        @Test
        func `the JSON gateway can be turned off, and CORS origins can be limited`() async throws {
            let flags = ["--enable-grpc-gateway=false", "--cors=http://a.example:80"]
            try await withMember(flags + ["--host-whitelist=127.0.0.1"]) { port, _ in
                #expect(try await post("/v3/kv/range", #"{"key":"YQ=="}"#, port).status == 404)
                for origin in ["http://a.example:80", "http://b.example:80"] {
                    let answer = try await PlainHTTP.get(
                        "/version",
                        port: port,
                        headers: ["Origin": origin]
                    )
                    let allowed: String? = answer.headers.first(name: "Access-Control-Allow-Origin")
                    #expect(answer.status == 200)
                    #expect((allowed == origin) == origin.contains("//a."))
                    #expect((allowed == nil) == origin.contains("//b."))
                }
            }
        }

        @Test
        func `the JSON gateway rejects a host name that is not on the allowlist`() async throws {
            try await withMember(["--host-whitelist=a.example,localhost"]) { port, _ in
                let answer = try await post("/v3/kv/range", #"{"key":"YQ=="}"#, port)
                #expect(answer.status == 421)
                #expect(answer.body.contains("--host-whitelist"))
            }
        }
    }
}
