import NIOCore

/// One timer for all call deadlines of a connection, because most calls finish early and a timer
/// per call would cost more than the call. It fires at the earliest deadline; the owner then checks
/// the remaining calls and adds their deadlines again.
struct DeadlineTimer {
    /// Deadlines this close together are batched, which limits how often the timer fires.
    private static let grain = TimeAmount.milliseconds(2)

    private var next: NIODeadline?
    /// The scheduled timer, set by the owner.
    var task: Scheduled<Void>?

    /// Returns the new delay if the timer must be rescheduled, or nil.
    mutating func add(_ deadline: NIODeadline, now: NIODeadline) -> TimeAmount? {
        if let next, next <= deadline { return nil }
        task?.cancel()
        let due = max(deadline, now + Self.grain)
        next = due
        return due - now
    }

    mutating func fired() {
        next = nil
        task = nil
    }

    mutating func cancel() {
        task?.cancel()
        fired()
    }
}
