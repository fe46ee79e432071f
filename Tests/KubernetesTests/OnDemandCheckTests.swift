import Controller
import HTTPClient
import HTTPServer
import Testing

@Suite(.timeLimit(.minutes(1))) struct OnDemandCheckTests {
    private typealias Probe = () async throws -> Int

    /// Serves `check`, whose nth run calls `outcome(n)`. The probe returns an HTTP status.
    private func serve(
        _ check: OnDemandCheck,
        outcome: @escaping @Sendable (Int) async -> Bool,
        during body: (Probe) async throws -> Void
    ) async throws {
        let server = try ProbeServer(
            host: "127.0.0.1",
            port: 0,
            checks: [:],
            onDemand: ["/readyz": check]
        )
        defer { server.stop() }
        let runner = Task {
            var runs = 0
            await check.run {
                runs += 1
                return await outcome(runs)
            }
        }
        defer { runner.cancel() }
        var configuration = HTTPConnection.Configuration()
        configuration.usesProxy = false
        let client = HTTPPool(configuration)
        let url = "http://127.0.0.1:\(server.port)/readyz"
        try await body { try await client.send(HTTPRequest(.get, url)).status }
    }

    @Test(arguments: [(0, [200, 503, 200]), (60, [200, 200, 200])] as [(Int, [Int])])
    func `each probe runs the health check, unless the last result is fresh`(
        lifetime: Int,
        expected: [Int]
    ) async throws {
        let check = OnDemandCheck(patience: .seconds(60), lifetime: .seconds(lifetime))
        try await serve(check, outcome: { $0 != 2 }) { probe in
            var statuses: [Int] = []
            for _ in expected { statuses.append(try await probe()) }
            #expect(statuses == expected)
        }
    }

    @Test func `while the health check hangs, probes get the previous result`() async throws {
        let (hanging, released) = (Latch(), Latch())
        let outcome: @Sendable (Int) async -> Bool = { run in
            if run == 1 { return true }
            hanging.open()
            await released.wait()
            return false
        }
        let check = OnDemandCheck(patience: .milliseconds(1), lifetime: .zero)
        try await serve(check, outcome: outcome) { probe in
            while !hanging.isOpen { _ = try await probe() }
            let status = try await probe()
            #expect(status == 200)
            released.open()
            while try await probe() == 200 {}
        }
    }
}
