import KubernetesAPI
import KubernetesRuntime
import Testing

@Suite struct KubernetesClientTests {
    private let pod: Object = ["metadata": ["namespace": "n", "name": "a"]]

    @Test func `a Kubernetes object is edited by path and round-trips through JSON`() throws {
        var object: Object = ["text": "a\"\\\n\u{1}é", "list": [1, true, .null]]
        object["a", "b"] = "c"
        object["absent", "key"] = .null
        #expect(object["a"].json == #"{"b":"c"}"#)
        #expect(object["absent"].isNull)
        let decoded = try Object(json: Array(object.json.utf8))
        #expect(decoded == object)
    }

    @Test func `JSON is parsed with its escapes, numbers and white space`() throws {
        let text = #" { "a" : [ -1, 2.0, 1.5e-1, {}, [], null ], "b": "\ud83d\ude00\/\u00e9\t" } "#
        let list: Object = [-1, 2, .number("0.15"), [:], [], .null]
        let expected: Object = ["a": list, "b": "\u{1F600}/é\t"]
        #expect(try Object(json: Array(text.utf8)) == expected)
        // Go reads half of a surrogate pair like this.
        #expect(try Object(json: Array(#""\ud83d""#.utf8)) == "\u{FFFD}")
    }

    @Test(arguments: [
        "", "{", "[1,]", #"{"a" 1}"#, #"{"a":1,}"#, #""a"#, #""a\"#, #""\u12"#, "tru",
        "1 2", "-", "1e999", "\"\n\"", "<html>", String(repeating: "[", count: 1000),
    ])
    func `invalid JSON is rejected`(text: String) {
        #expect(throws: (any Error).self) { try Object(json: Array(text.utf8)) }
    }

    @Test func `Kubernetes API reads are retried, and failed writes are not`() async throws {
        let script: [ScriptedAPIServer.Response] = [
            .failure(429, ""), .failure(503, ""), .ok(pod), .failure(409, "Conflict"),
            .failure(503, ""),
        ]
        try await ScriptedAPIServer.run(script) { server, configuration in
            let client = KubernetesClient(configuration)
            let found = try await client.get(.pods, namespace: "n", name: "a")
            #expect(found == pod)
            let conflict = await #expect(throws: APIError.self) {
                try await client.update(.pods, pod)
            }
            #expect(conflict?.description == "cannot update pods n/a: “refused” (HTTP 409)")
            await #expect(throws: APIError.self) { try await client.create(.pods, pod) }
            #expect(server.requests.count == 5)
        }
    }

    @Test func `only the API server's NotFound means that an object is absent`() async throws {
        let script: [ScriptedAPIServer.Response] = [.failure(404, "NotFound"), .failure(404, "")]
        try await ScriptedAPIServer.run(script) { _, configuration in
            let client = KubernetesClient(configuration)
            let found = try await client.get(.pods, namespace: "n", name: "a")
            #expect(found == nil)
            await #expect(throws: APIError.self) {
                try await client.get(.pods, namespace: "n", name: "a")
            }
        }
    }

    @Test
    func `server-side apply sets force, and delete requires a name and sends a UID precondition`()
        async throws
    {
        try await ScriptedAPIServer.run([.ok(pod), .ok(pod)]) { server, configuration in
            let client = KubernetesClient(configuration)
            try await client.apply(.pods, pod, status: true)
            try await client.delete(.pods, namespace: "n", name: "a", uid: "u")
            await #expect(throws: APIError.self) {
                try await client.delete(.pods, namespace: "n", name: "", uid: "u")
            }
            let requests = server.requests
            try #require(requests.count == 2)
            let path = "/api/v1/namespaces/n/pods/a"
            let apply = "PATCH \(path)/status?fieldManager=etcd-operator&force=true"
            #expect(requests[0].line == apply)
            #expect(requests[0].contentType == "application/apply-patch+yaml")
            #expect(requests[1].line == "DELETE \(path)")
            #expect(requests[1].body.hasSuffix(#""preconditions":{"uid":"u"}}"#))
        }
    }

    @Test(arguments: [true, false])
    func `a rotated service account token is read after an expiry or a 401`(expires: Bool)
        async throws
    {
        let first: ScriptedAPIServer.Response = expires ? .ok(pod) : .failure(401, "Unauthorized")
        try await ScriptedAPIServer.run([first, .ok(pod)]) { server, defaults in
            var configuration = defaults
            if expires { configuration.tokenLifetime = .zero }
            let client = KubernetesClient(configuration)
            _ = try? await client.get(.pods, namespace: "n", name: "a")
            try server.setToken("second")
            _ = try await client.get(.pods, namespace: "n", name: "a")
            let sent: [String] = server.requests.compactMap { $0.authorization }
            #expect(sent == ["Bearer first", "Bearer second"])
        }
    }

    @Test func `a request without a response times out`() async throws {
        try await ScriptedAPIServer.run([]) { _, defaults in
            var configuration = defaults
            configuration.requestTimeout = .milliseconds(50)
            let client = KubernetesClient(configuration)
            let error = await #expect(throws: APIError.self) { try await client.create(.pods, pod) }
            #expect(error?.status == 0)
        }
    }
}
