/// A token bucket: it allows a burst of writes, and then one in each interval.
struct WriteBudget: Sendable {
    private let burst: Int
    private let interval: Duration
    /// When the bucket is full again, on the monotonic clock.
    private var fullAt: Duration?

    init(burst: Int, interval: Duration) {
        self.burst = burst
        self.interval = interval
    }

    /// Returns false if the budget is used up.
    mutating func spend(at now: Duration) -> Bool {
        let next = max(fullAt ?? now, now) + interval
        guard next - now <= interval * burst else { return false }
        fullAt = next
        return true
    }
}
