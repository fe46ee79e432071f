import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct HistoryCompactionTests {
    /// Revisions 100 to 300 use this much of a quota of 1000 bytes.
    private func cluster(using bytes: Int64 = 800) -> Observation {
        var seen = Orders.healthy().with { record in
            record.applied.spec.storage.quota = Quantity(bytes: 1000)
        }
        seen.spec.storage.quota = Quantity(bytes: 1000)
        for index in 0..<3 { seen = seen.with(index) { $0.probe.revision = 300 } }
        seen.oldestRevision = 100
        seen.quorumSince = .zero
        return seen.with(1) { ($0.probe.dbSize, $0.probe.dbSizeInUse) = (800, bytes) }
    }

    private func logged(upTo revision: Int64, secondsAgo age: Int = 5) -> Observation {
        var seen = cluster()
        seen.spec.backup.continuous.isEnabled = true
        var log = LogObservation(incarnation: 1, first: 1, revision: revision)
        log.time = seen.now.wall.advanced(by: .seconds(-age))
        seen.backups = BackupObservation(store: "/b")
        seen.backups?.log = log
        return seen
    }

    private func target(_ seen: Observation) -> Int64? {
        if case .compactHistory(let revision)? = plan(seen).steps.first { revision } else { nil }
    }

    @Test func `at 80% of the quota, the older half of the history is compacted`() {
        #expect(plan(cluster()).steps == [.compactHistory(to: 200)])
        #expect(Step.compactHistory(to: 200).eventReason == .compacted)
        #expect(plan(cluster(using: 799)).steps.isEmpty)
        var current = cluster()
        current.oldestRevision = 299
        #expect(plan(current).steps.isEmpty)
    }

    @Test(arguments: [(850, 699, false), (850, 700, true), (950, 500, true), (2000, 399, false)])
    func `a file that has outgrown 80% is compacted sooner`(size: Int64, used: Int64, isDue: Bool) {
        let seen = cluster(using: used).with(1) { $0.probe.dbSize = size }
        #expect((target(seen) != nil) == isDue)
    }

    @Test func `space that a member reclaims costs no history`() {
        let seen = cluster(using: 700).with(1) {
            $0.probe.dbSize = 1400
            $0.probe.index = .init(bytes: 1, historyBytes: 0, limit: 1000)
        }
        #expect(target(seen) == nil)
    }

    @Test func `the size of a learner costs no history`() {
        #expect(target(cluster().with(1) { $0.probe.isLearner = true }) == nil)
    }

    @Test func `the history is compacted at most once a minute`() {
        var seen = cluster()
        seen.historyCompactedAt = seen.now.monotonic - .seconds(59)
        #expect(target(seen) == nil)
        seen.historyCompactedAt = seen.now.monotonic - .seconds(60)
        #expect(target(seen) == 200)
    }

    @Test func `a paused cluster keeps its history`() {
        var paused = cluster()
        paused.spec.paused = true
        #expect(target(paused) == nil)
    }

    @Test func `after NOSPACE, the repair of the alarm compacts instead`() {
        var seen = cluster()
        seen.alarms = Orders.full().alarms
        #expect(plan(seen).steps == [.compact])
    }

    @Test func `a compaction never passes a working delta log`() {
        #expect(target(logged(upTo: 290)) == 200)
        #expect(target(logged(upTo: 150)) == 149)
        #expect(target(logged(upTo: 101)) == nil)
        // Its store is down, and it queues the changes.
        var queueing = logged(upTo: 50, secondsAgo: 900)
        queueing.backups?.log?.saved = 180
        #expect(target(queueing) == 179)
        var starting = logged(upTo: 0)
        starting.backups?.log = nil
        starting.quorumSince = starting.now.monotonic - .seconds(30)
        #expect(target(starting) == nil)
    }

    @Test func `a stalled delta log does not make clients' writes fail`() {
        #expect(target(logged(upTo: 101, secondsAgo: 900)) == 200)
    }
}
