import ClusterAPI
import ClusterModel
import Rules
import Testing

/// A source stays stopped if a standby was promoted from its clean stop.
@Suite struct HoldSourceTests {
    private let standby = PromotedStandby(
        cluster: "west/orders",
        timeline: TimelineID(uid: "b", incarnation: 1)
    )

    /// Three replicas are declared again after a stop.
    private func starting(doubt: String? = nil) -> Observation {
        var stop = PlannedStop(began: Orders.now.wall, incarnation: 1).moved(to: .ended)
        var writes = LastWrites(at: Orders.now.wall)
        writes.doubt = doubt
        stop.lastWrites = writes
        var record = Orders.record(.serving)
        record.plannedStop = stop
        var seen = Orders.cluster(record, running: false)
        seen.spec.backup.store.folder = "/backups"
        seen.spec.backup.continuous.isEnabled = true
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.looked = Orders.now.wall
        return seen
    }

    /// Takes the plan's step, which must change the stop.
    private func stepped(_ seen: Observation) throws -> Observation {
        var next: PlannedStop?
        if case .setPlannedStop(let stop)? = plan(seen).steps.first { next = stop }
        let stop = try #require(next)
        return seen.with { $0.plannedStop = stop }
    }

    private func answered(
        _ seen: Observation,
        successor: PromotedStandby? = nil,
        problem: String? = nil
    ) throws -> Observation {
        let order = try #require(seen.known.plannedStop?.order)
        var result = StopResult(
            order,
            problem: problem,
            isFinal: successor == nil && problem == nil
        )
        result.successor = successor
        var next = seen
        next.backups?.stop = result
        return next
    }

    private func held() throws -> Observation {
        try stepped(try answered(try stepped(starting()), successor: standby))
    }

    @Test func `a start after a clean stop first asks the backup store`() throws {
        let seen = try stepped(starting())
        let order = try #require(seen.known.plannedStop?.order)
        #expect(order.check != nil)
        #expect(plan(seen).steps.isEmpty && plan(seen).jobs.contains(.announce(order)))
        let released = try stepped(try answered(seen))
        #expect(released.known.plannedStop?.stage == .withdrawing)
        #expect(released.known.plannedStop?.order?.check == nil)
    }

    @Test func `a start goes ahead if the store does not answer within 30 seconds`() throws {
        var seen = try answered(try stepped(starting()), problem: "connection refused")
        seen.stopStageAge = .seconds(29)
        #expect(plan(seen).steps.isEmpty)
        seen.stopStageAge = .seconds(30)
        #expect(try stepped(seen).known.plannedStop?.stage == .withdrawing)
    }

    @Test func `a replaced source stays stopped until a takeover, also without its store`() throws {
        var seen = try held()
        seen.stopStageAge = .seconds(3600)
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .superseded)
        var report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        let stall = try #require(report.condition(.stalled))
        #expect(stall.reason == "Superseded" && stall.message.contains("--take-over"))
        report.observedGeneration = seen.known.accepted.metadata.generation
        #expect(RolloutProgress(seen.known, report, isCurrent: true) == .stalled(stall.message))

        let overruled = try stepped(try answered(seen))
        #expect(try stepped(try answered(overruled)).known.plannedStop?.stage == .withdrawing)
    }

    @Test func `a replaced source that is scaled to 0 and up again is still held`() throws {
        var seen = try held()
        seen.spec.replicas = 0
        seen = try stepped(seen)
        #expect(plan(seen).phase == .hibernated && plan(seen).steps.isEmpty)
        seen.spec.replicas = 3
        #expect(plan(try stepped(seen)).blockedBy == .superseded)
    }

    @Test func `a start after a crash or an unclean stop is not held up`() throws {
        let unclean = try stepped(starting(doubt: "orders-0 was killed"))
        #expect(unclean.known.plannedStop?.stage == .withdrawing)
        var crashed = starting().with { $0.plannedStop = nil }
        var succession = SuccessionObservation()
        succession.replacement = "a standby was promoted"
        crashed.backups?.succession = succession
        #expect(plan(crashed).steps.count == 3)
    }
}
