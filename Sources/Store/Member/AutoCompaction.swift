/// Schedules automatic compaction of the key history.
///
/// *Periodic* keeps about one period of history. It samples the revision every tenth of the period
/// (at least every 6 minutes) and compacts to the sample from one period ago. With a period of 24
/// h, it waits 24 h and then compacts each hour to the revision of a day ago.
///
/// *Revision* keeps a number of revisions and checks every five minutes.
///
/// Every member samples but only the leader compacts, so a new leader continues the schedule. Times
/// are in ticks. A failed compaction is retried at the next check.
package struct AutoCompaction {
    package enum Policy: Hashable, Sendable {
        case periodic(milliseconds: Int64)
        case revision(Int64)
    }

    private let policy: Policy
    /// The time between two checks.
    private let interval: Tick
    private var nextCheck: Tick
    private var isInProgress = false
    /// The target revision of the last successful compaction.
    private var lastRevision: Int64 = 0

    // Periodic only.
    /// The revisions sampled during the last period, oldest first.
    private var samples: [Int64] = []
    private var maxSamples = 0
    private var lastSuccess: Tick
    /// How long after the last compaction the next is due.
    private var pause: Tick
    private let pauseLater: Tick

    private static let hour: Int64 = 3_600_000
    private static let checksPerPeriod: Int64 = 10
    private static let revisionInterval = 300_000

    package init(_ policy: Policy, now: Int, tickMilliseconds: Int) {
        func ticks(_ milliseconds: Int64) -> Tick {
            let length = Int64(tickMilliseconds)
            return max(1, Int(clamping: (milliseconds - 1) / length + 1))
        }
        self.policy = policy
        lastSuccess = now
        switch policy {
        case .periodic(let period):
            let cycle = min(period, Self.hour)
            interval = ticks(cycle / Self.checksPerPeriod)
            pause = ticks(period)
            pauseLater = ticks(cycle)
            maxSamples = pause / interval + 1
        case .revision:
            interval = ticks(Int64(Self.revisionInterval))
            pause = 0
            pauseLater = 0
        }
        nextCheck = now + interval
    }

    /// Returns the revision to compact to, if a compaction is due. Call at every tick.
    package mutating func revisionToCompact(at now: Int, current: Int64, isLeader: Bool) -> Int64? {
        // The first sample is taken at startup, before the first check.
        if samples.isEmpty, maxSamples > 0 { samples.append(current) }
        guard now >= nextCheck else { return nil }
        nextCheck = now + interval
        let target: Int64?
        switch policy {
        case .periodic:
            target = now - lastSuccess >= pause ? samples.first : nil
            samples.append(current)
            if samples.count > maxSamples { samples.removeFirst() }
        case .revision(let kept):
            target = current > kept ? current - kept : nil
        }
        guard isLeader, !isInProgress, let target, target != lastRevision else { return nil }
        isInProgress = true
        pause = pauseLater
        return target
    }

    /// Records a compaction's result. A revision that was already compacted counts as success.
    package mutating func finished(_ revision: Int64, succeeded: Bool, at now: Int) {
        isInProgress = false
        guard succeeded else { return }
        lastSuccess = now
        lastRevision = revision
    }
}
