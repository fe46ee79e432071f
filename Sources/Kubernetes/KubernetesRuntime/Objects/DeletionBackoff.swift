/// Delays the deletion of a Pod whose predecessors were deleted for the same reason.
///
/// The cause that terminated one Pod, such as disk pressure or an admission webhook, will terminate
/// the next too. Without a delay, the operator would create Pods as fast as it can.
struct DeletionBackoff: Sendable {
    private struct Key: Hashable {
        let pod: String
        let reason: String
    }

    private struct Series {
        let count: Int
        /// The last Pod, and when its deletion was first planned.
        let uid: String
        let at: Duration
    }

    /// A deletion this long after the previous one starts a new series.
    private static let memory = Duration.seconds(600)

    private var series: [Key: Series] = [:]
    private var generation: Int64?

    /// An edit may be the correction, so it never waits for earlier deletions.
    mutating func note(generation current: Int64) {
        if current != generation { (generation, series) = (current, [:]) }
    }

    /// Records a planned deletion. If it must wait, returns the number of earlier Pods in the
    /// series.
    mutating func delays(_ pod: PodView, because reason: String, at now: Duration) -> Int? {
        let key = Key(pod: pod.name, reason: reason)
        var current = series[key]
        if current?.uid != pod.uid {
            series = series.filter { now - $0.value.at < Self.memory }
            current = Series(count: (series[key]?.count ?? 0) + 1, uid: pod.uid, at: now)
            series[key] = current
        }
        guard let current else { return nil }
        // An edit may need a few Pods, but a second failure is not normal.
        let excess = current.count - (pod.hasEnded ? 1 : 3)
        guard excess > 0 else { return nil }
        let delay = Duration.seconds(min(120, 10 << min(excess - 1, 4)))
        return now - current.at < delay ? current.count - 1 : nil
    }
}
