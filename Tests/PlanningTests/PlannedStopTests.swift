import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct PlannedStopTests {
    private static let names = ["orders-0", "orders-1", "orders-2"]

    /// Scaled to 0 at revision 5, with a backup of revision 3 and a log flushed to revision 4.
    private func stopping(_ stage: PlannedStop.Stage?, running: Bool) -> Observation {
        var record = Orders.record(.serving)
        if let stage {
            record.plannedStop = PlannedStop(began: Orders.now.wall, incarnation: 1)
            record.plannedStop?.stage = stage
        }
        var seen = Orders.cluster(record, running: running)
        seen.spec.replicas = 0
        seen.spec.backup.store.folder = "/backups"
        seen.spec.backup.continuous.isEnabled = true
        var backups = BackupObservation(store: "/backups")
        backups.last = BackupTests.last(ago: 60)
        backups.last?.revision = 3
        backups.looked = Orders.now.wall
        backups.log = LogObservation(incarnation: 1, first: 3, revision: 4)
        backups.log?.saved = 4
        backups.log?.flushedFor = Orders.now.wall
        seen.backups = backups
        return seen
    }

    private func next(_ seen: Observation) -> PlannedStop? {
        guard case .setPlannedStop(let stop)? = plan(seen).steps.first else { return nil }
        return stop
    }

    private func warning(_ seen: Observation) -> String? {
        plan(seen).notes.first { $0.reason == .lastWritesUnsaved }?.message
    }

    @Test
    func `stopping a cluster waits at most five seconds for the continuous backup to flush`() {
        #expect(next(stopping(nil, running: true))?.stage == .flushing)
        var seen = stopping(.flushing, running: true)
        #expect(next(seen)?.lastRunning == Self.names)
        seen.backups?.log?.flushedFor = nil
        #expect(plan(seen).steps.isEmpty && plan(seen).jobs == [.writeDeltaLog])
        seen.stopStageAge = .seconds(5)
        #expect(next(seen)?.stage == .stopping)
    }

    @Test
    func `deleting a cluster on Kubernetes warns unless a clean stop has backed up every write`() {
        func warning(after stage: PlannedStop.Stage?, problem: String? = nil) -> String? {
            var record = stopping(stage, running: false).known
            record.accepted.spec = stopping(stage, running: false).spec
            record.plannedStop?.problem = problem
            return record.deletionWarning
        }
        #expect(warning(after: nil)?.hasSuffix("apply it again and then scale it to 0") == true)
        #expect(warning(after: .saving) != nil && warning(after: .withdrawing) != nil)
        #expect(warning(after: .ended, problem: "a member crashed") != nil)
        #expect(warning(after: .ended) == nil)
        #expect(Orders.record(.serving).deletionWarning == nil)
    }

    @Test func `an exiting operator backs up the last writes, and the next one restarts members`() {
        func exiting(_ stage: PlannedStop.Stage?, running: Bool) -> Observation {
            var seen = stopping(stage, running: running)
            (seen.spec.replicas, seen.isOperatorExiting) = (3, true)
            return seen
        }
        #expect(next(exiting(nil, running: true))?.stage == .flushing)
        #expect(plan(exiting(.stopping, running: false)).steps == [.readLastWrites(after: 4)])
        var ended = exiting(.ended, running: false)
        #expect(plan(ended).phase == .stopped && plan(ended).steps.isEmpty)
        ended.isOperatorExiting = false
        #expect(next(ended)?.stage == .withdrawing)

        var paused = exiting(nil, running: true)
        paused.spec.paused = true
        #expect(plan(paused).steps == [.stop(members: ["orders-1", "orders-2"])])
        #expect(warning(paused)?.hasSuffix("the cluster is paused") == true)
    }

    @Test
    func `stopping a cluster without quorum does not wait for the continuous backup to flush`() {
        var seen = stopping(.flushing, running: false)
        seen.backups?.isFollowed = true
        #expect(next(seen)?.stage == .stopping && next(seen)?.lastRunning == nil)
    }

    @Test
    func `the down command first takes a backup if etcd users changed and the store is reachable`()
    {
        var seen = stopping(.flushing, running: true).with { $0.want(.down) }
        seen.backups?.log?.needsFull = "users or roles have changed"
        seen.backups?.log?.need = 1
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).jobs == [.take(BackupJobRequest("the cluster is stopping"))])
        seen.backups?.unusable = "connection refused"
        #expect(next(seen)?.stage == .stopping)
    }

    @Test
    func `without continuous backup, a stop takes a last full backup even if no key changed`()
        throws
    {
        var seen = stopping(.flushing, running: true)
        seen.spec.backup.continuous.isEnabled = false
        seen.spec.backup.schedule = try Schedule(parsing: "@hourly")
        #expect(plan(seen).waitingFor == "a last full backup")
        var idle = seen
        idle.backups?.last?.revision = 5
        #expect(plan(idle).waitingFor == "a last full backup")
        seen.backups?.tried = Orders.now.wall
        #expect(next(seen)?.stage == .stopping)
    }

    @Test func `stopping a cluster backs up its last writes only after every member has exited`() {
        let running = stopping(.stopping, running: true)
        #expect(plan(running).steps == [.stop(members: ["orders-1", "orders-2"])])
        #expect(plan(stopping(.stopping, running: false)).steps == [.readLastWrites(after: 4)])
    }

    @Test func `an unresponsive backup store delays hibernation briefly, and is reported`() throws {
        var seen = stopping(.saving, running: false)
        let order = try #require(seen.known.plannedStop?.order)
        #expect(plan(seen).phase == .stopping && warning(seen) == nil)
        seen.stopStageAge = .seconds(15)
        #expect(plan(seen).phase == .hibernated && plan(seen).jobs.contains(.announce(order)))
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(report.condition(.backupHealthy)?.reason == "LastWritesUnsaved")
        seen.backups?.stop = StopResult(order, problem: nil, isFinal: true)
        #expect(next(seen)?.stage == .ended && warning(seen) == nil)
    }

    @Test
    func `deleting a stopped cluster marks it deleted in the backup store, or warns if it cannot`()
        throws
    {
        var seen = stopping(.ended, running: false).undeclared.with { $0.want(.deleted) }
        let stop = try #require(next(seen))
        let order = try #require(stop.order)
        seen = seen.with { $0.plannedStop = stop }
        #expect(order.state == .deleted && plan(seen).steps.isEmpty)
        seen.backups?.stop = StopResult(order, problem: "access denied", isFinal: false)
        #expect(plan(seen).steps == [.discard] && plan(seen).jobs.isEmpty)
        #expect(warning(seen)?.contains("access denied") == true)
    }

    @Test
    func `a stopped cluster's start waits up to five seconds to be recorded in the backup store`()
        throws
    {
        var seen = stopping(.ended, running: false)
        seen.spec.replicas = 3
        let stop = try #require(next(seen))
        let order = try #require(stop.order)
        seen = seen.with { $0.plannedStop = stop }
        #expect(order.state == .starting && plan(seen).steps.isEmpty)
        seen.stopStageAge = .seconds(5)
        #expect(plan(seen).steps.count == 3 && plan(seen).jobs.contains(.announce(order)))
        seen.backups?.stop = StopResult(order, problem: "the former store is gone", isFinal: true)
        #expect(
            plan(seen).steps.count == 3 && plan(seen).notes.contains { $0.reason == .storeFailing }
        )
        seen.backups?.stop = StopResult(order, problem: nil, isFinal: true)
        #expect(plan(seen).steps == [.setPlannedStop(nil)])
    }

    @Test
    func `a stopped cluster's backup is complete only if clean exits or WALs show no later write`()
    {
        var record = stopping(.stopping, running: false).known
        record.plannedStop?.lastRunning = Self.names
        var evidence = StopEvidence(record)
        for (name, index) in zip(Self.names, [8, 9, 7] as [UInt64]) {
            var end = DatabaseEnd(revision: Int64(index), authRevision: 1, appliedIndex: index)
            end.wasClosed = true
            evidence.databases[name] = end
        }
        #expect(evidence.source?.member == "orders-1" && evidence.doubt == nil)
        evidence.databases["orders-0"]?.wasClosed = false
        #expect(evidence.doubt == "orders-0 is not known to have shut down cleanly")
        evidence.wals["orders-0"] = WALEnd(term: 2, index: 12, commit: 8)
        evidence.wals["orders-1"] = WALEnd(term: 2, index: 9, commit: 9)
        // The third WAL decides whether entry 10 was committed.
        #expect(evidence.doubt != nil)
        evidence.wals["orders-2"] = WALEnd(term: 2, index: 10, commit: 7)
        #expect(evidence.doubt != nil)
        evidence.wals["orders-2"] = WALEnd(term: 2, index: 9, commit: 7)
        #expect(evidence.doubt == nil)
    }
}
