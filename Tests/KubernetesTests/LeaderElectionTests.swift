import ClusterAPI
import KubernetesAPI
import KubernetesRuntime
import Logging
import Testing

@Suite struct LeaderElectionTests {
    private let time = Timestamp(seconds: 0, nanoseconds: 50_000_000)
    private let other: Object = [
        "holderIdentity": "b", "leaseDurationSeconds": 15, "leaseTransitions": 3,
    ]

    private func writes(_ candidate: inout LeaseCandidate, _ spec: Object?, at: Int) -> Bool {
        candidate.observe(spec, now: .seconds(at), time: time) != nil
    }

    @Test func `the operator's Lease is taken over only once unchanged for its duration`() throws {
        var candidate = LeaseCandidate(identity: "a")
        var renewed = other
        renewed["renewTime"] = "later"
        let early: [Bool] = [
            writes(&candidate, other, at: 100), writes(&candidate, renewed, at: 114),
            writes(&candidate, renewed, at: 128),
        ]
        #expect(early == [false, false, false])
        let written = candidate.observe(renewed, now: .seconds(129), time: time)
        let spec = try #require(written)
        #expect(spec["holderIdentity"].stringValue == "a")
        #expect(spec["leaseTransitions"].intValue == 4)
        #expect(spec["renewTime"].stringValue == "1970-01-01T00:00:00.050000Z")
    }

    @Test func `deleting a held Lease does not shorten the wait for a takeover`() {
        var candidate = LeaseCandidate(identity: "a")
        let results: [Bool] = [
            writes(&candidate, other, at: 0), writes(&candidate, nil, at: 2),
            writes(&candidate, nil, at: 16), writes(&candidate, nil, at: 17),
        ]
        #expect(results == [false, false, false, true])
    }

    @Test
    func `a Lease's validity counts from when its renewal was sent; a late response is ignored`() {
        var candidate = LeaseCandidate(identity: "a")
        candidate.confirm(sentAt: .seconds(1), now: .seconds(4))
        #expect(candidate.remaining(at: .seconds(4)) == Duration.seconds(7))
        candidate.confirm(sentAt: .seconds(10), now: .seconds(11))
        #expect(candidate.remaining(at: .seconds(11)) == Duration.zero)
    }

    @Test func `the operator's leadership ends as soon as the Lease has another holder`() {
        var candidate = LeaseCandidate(identity: "a")
        candidate.confirm(sentAt: .zero, now: .zero)
        let renews = writes(&candidate, other, at: 2)
        #expect(!renews)
        #expect(candidate.remaining(at: .seconds(2)) == Duration.zero)
    }

    @Test func `leader election creates a missing Lease, and releases it`() async throws {
        var lease: Object = ["metadata": ["namespace": "n", "name": "l"]]
        lease["spec", "holderIdentity"] = "a"
        let script: [ScriptedAPIServer.Response] = [
            .failure(404, "NotFound"), .ok(lease), .ok(lease), .ok(lease),
        ]
        try await ScriptedAPIServer.run(script) { server, configuration in
            // Long enough that no request times out on a busy machine.
            var timing = LeaseCandidate.Timing()
            timing.retryPeriod = .seconds(30)
            timing.renewDeadline = .seconds(120)
            let election = LeaderElection(
                server: KubernetesClient(configuration),
                namespace: "n",
                name: "l",
                identity: "a",
                timing: timing,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            )
            let acquired = await election.acquire()
            #expect(acquired && election.isHeld)
            await election.release()
            #expect(!election.isHeld)
            let last = try #require(server.requests.last)
            #expect(last.line == "PUT /apis/coordination.k8s.io/v1/namespaces/n/leases/l")
            #expect(!last.body.contains("holderIdentity"))
        }
    }
}
