/// Limits a backup's CPU time while its cluster is busy with writes, and thereby its disk traffic.
///
/// A nice value would not do: it has no effect between cgroups, or on the writeback of files.
package struct CPUBudget: Sendable {
    /// While the cluster is busy, the backup gets one part in this many of a core.
    private static let parts = 6
    /// Revisions per second from which a cluster counts as busy.
    private static let busyRate = 100.0
    /// Shorter pauses are saved up, since a sleep costs time of its own.
    private static let shortestPause = Duration.milliseconds(10)
    /// The CPU time that is never limited, so that small backups are not delayed.
    private static let allowance = Duration.seconds(2)

    package private(set) var isClusterBusy = false
    private var lastSample: (revision: Int64, time: Duration)?
    private var spent = CPUBudget.allowance
    /// When the CPU time spent so far is paid for.
    private var paidUntil = Duration.zero

    package init() {}

    package mutating func observe(revision: Int64, at now: Duration) {
        if let lastSample, now > lastSample.time {
            let seconds = (now - lastSample.time) / .seconds(1)
            isClusterBusy = Double(revision - lastSample.revision) / seconds >= Self.busyRate
        }
        lastSample = (revision, now)
    }

    /// How long to pause, given the total CPU time of the backup so far.
    package mutating func pause(afterUsing total: Duration, at now: Duration) -> Duration {
        let used = max(total - spent, .zero)
        spent += used
        guard isClusterBusy else {
            paidUntil = now
            return .zero
        }
        // Time spent waiting, as for a store, earns no burst.
        paidUntil = max(paidUntil + used * Self.parts, now)
        return paidUntil - now < Self.shortestPause ? .zero : paidUntil - now
    }
}
