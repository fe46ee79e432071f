import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What `describe`, `run` and the status page show of events and conditions.
@Suite struct DigestTests {
    private let now = Timestamp(seconds: 1000)

    private func event(_ reason: Reason, _ message: String = "text", type: Event.Kind = .normal)
        -> Event
    {
        Event(time: now, cluster: nil, type: type, reason: reason.rawValue, message: message)
    }

    @Test func `the event summary shows only three of a restore's events`() {
        let reasons: [Reason] = [
            .restorePreparing, .restoreBegun, .membersStopping, .memberStopped, .notServing,
            .survivorChosen, .seedBuilt, .recovered, .memberStarted, .servingAgain, .memberServing,
            .salvaged, .backupBegun,
        ]
        let shown: [String] = EventDigest.of(reasons.map { event($0) }).map { $0.reason }
        #expect(shown == ["RestoreBegun", "NotServing", "ServingAgain"])
    }

    @Test
    func `the event summary shows a killed member's exit, restart and return to health once each`()
    {
        var healthy = event(.memberServing, "a is healthy")
        healthy.count = 2
        let shown = EventDigest.of([
            event(.memberStarted), event(.memberServing, "a is healthy"),
            event(.killed, "a was killed", type: .warning),
            event(.memberRestarted, "start a: a was killed"), healthy,
        ])
        let messages: [String] = shown.map { $0.message }
        #expect(messages == ["a was killed", "start a", "a is healthy"])
        #expect(shown.last?.count == 1)
    }

    @Test
    func `the event summary includes a Warning event even if its reason is normally hidden`() {
        #expect(EventDigest.of([event(.memberPending, type: .warning)]).count == 1)
    }

    @Test func `the describe command shows only the Ready condition for a healthy cluster`() {
        let seen = Orders.healthy()
        let healthy = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        let kinds: [Condition.Kind] = healthy.notableConditions.map { $0.type }
        #expect(kinds == [.ready])
        #expect(healthy.plan?.isIdle == true)
    }

    @Test func `of two conditions with the same cause, only the one with advice is shown`() {
        var stalled = ClusterStatus(phase: "Running")
        stalled.set(.degraded, .true, reason: "DataLost", message: "a is empty", at: now)
        stalled.markStalled(reason: "DataLost", message: "a is empty; replace it", at: now)
        let kinds: [Condition.Kind] = stalled.distinctProblems.map { $0.type }
        #expect(kinds == [.stalled])
    }
}
