import KubernetesAPI
import KubernetesRuntime
import Synchronization
import TestKit
import Testing

@Suite struct OverloadTests {
    /// Advances only when the client sleeps.
    private final class FakeClock: Sendable {
        private let origin = ContinuousClock.now
        private let slept = Mutex(Duration.zero)

        var elapsed: Duration { slept.withLock { $0 } }

        func advance(by duration: Duration) { slept.withLock { $0 += duration } }

        func client(_ defaults: KubernetesClient.Configuration) -> KubernetesClient {
            var configuration = defaults
            configuration.now = { self.origin + self.elapsed }
            configuration.sleep = { self.advance(by: $0) }
            return KubernetesClient(configuration)
        }
    }

    private let object: Object = ["metadata": ["namespace": "n", "name": "a"]]

    @Test func `a read is retried only after Retry-After`() async throws {
        let script: [ScriptedAPIServer.Response] = [.tooManyRequests(retryAfter: 8), .ok(object)]
        try await ScriptedAPIServer.run(script) { _, configuration in
            let clock = FakeClock()
            let found = try await clock.client(configuration).get(.pods, namespace: "n", name: "a")
            #expect(found == object)
            #expect(clock.elapsed == .seconds(8))
        }
    }

    @Test func `a long Retry-After blocks requests for that resource for at most a minute`()
        async throws
    {
        let script: [ScriptedAPIServer.Response] = [
            .tooManyRequests(retryAfter: 3600), .ok(object), .ok(object),
        ]
        try await ScriptedAPIServer.run(script) { server, configuration in
            let clock = FakeClock()
            let client = clock.client(configuration)
            for _ in 0..<3 {
                await #expect(throws: APIError.self) { try await client.create(.events, object) }
            }
            #expect(server.requests.count == 1)
            try await client.create(.pods, object)
            #expect(clock.elapsed == .zero)
            clock.advance(by: .seconds(60))
            try await client.create(.events, object)
        }
    }

    @Test func `Lease updates bypass the request limit and Retry-After`() async throws {
        let script: [ScriptedAPIServer.Response] = [.tooManyRequests(retryAfter: 30), .ok(object)]
        try await ScriptedAPIServer.run(script) { server, defaults in
            var configuration = defaults
            configuration.maxInFlight = 0
            configuration.maxWait = .zero
            let client = FakeClock().client(configuration)
            await #expect(throws: APIError.self) { try await client.create(.pods, object) }
            #expect(server.requests.isEmpty)
            await #expect(throws: APIError.self) { try await client.update(.leases, object) }
            try await client.update(.leases, object)
        }
    }

    @Test func `a request that fails or is refused frees its concurrency slot`() async throws {
        try await ScriptedAPIServer.run([.failure(409, ""), .ok(object)]) { server, defaults in
            var configuration = defaults
            configuration.maxInFlight = 1
            configuration.maxWait = .zero
            let client = KubernetesClient(configuration)
            let request = APIRequest(.create, .pods, namespace: "n")
            let error = await #expect(throws: APIError.self) {
                try await client.send(request, refusal: { "no lease" })
            }
            #expect(error?.description.hasSuffix("no lease") == true)
            await #expect(throws: APIError.self) { try await client.send(request) }
            _ = try await client.send(request)
            #expect(server.requests.count == 2)
        }
    }

    @Test func `request slots are granted in order, skipping a canceled waiter`() async throws {
        let limit = RequestLimit(1)
        #expect(await limit.acquire())
        var waiters: [Task<Bool, Never>] = []
        for count in 1...3 {
            waiters.append(Task { await limit.acquire() })
            try await eventually("a waiter") { limit.waitingCount == count }
        }
        waiters[0].cancel()
        #expect(await waiters[0].value == false)
        limit.release()
        #expect(await waiters[1].value)
        #expect(limit.waitingCount == 1)
        limit.release()
        #expect(await waiters[2].value)
        limit.release()
        #expect(await limit.acquire(timeout: .zero))
        #expect(await limit.acquire(timeout: .zero) == false)
    }
}
