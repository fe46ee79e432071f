import Synchronization

/// Counts unsent response bytes across connections and threads. The application checks `hasRoom`
/// before it builds a large response.
package final class ResponseBudget: Sendable {
    /// Counts against the budget until its message is sent or dropped.
    package final class Charge: Sendable {
        package let budget: ResponseBudget
        fileprivate let bytes: Int

        fileprivate init(_ bytes: Int, to budget: ResponseBudget) {
            self.budget = budget
            self.bytes = bytes
            budget.used.add(bytes, ordering: .relaxed)
        }

        deinit { budget.used.subtract(bytes, ordering: .relaxed) }
    }

    private let limit: Atomic<Int>
    private let most = Atomic(Int.max)
    private let used = Atomic(0)
    private let wanted = Atomic(false)

    package init(limit: Int) { self.limit = Atomic(limit) }

    package func resize(to bytes: Int, largest: Int = .max) {
        limit.store(bytes, ordering: .relaxed)
        most.store(largest, ordering: .relaxed)
    }

    /// The size of the largest response that the application may build, even alone.
    package var largest: Int { most.load(ordering: .relaxed) }

    /// Whether a reservation fits beside the other charges, or is the only one.
    package func fits(_ own: Charge) -> Bool {
        used.load(ordering: .relaxed) <= max(own.bytes, limit.load(ordering: .relaxed))
    }

    package var usedBytes: Int { used.load(ordering: .relaxed) }

    package var hasRoom: Bool { hasRoom(besides: nil) }

    /// A response is not held up by its own reservation, so one of any size can finish.
    package func hasRoom(besides own: Charge?) -> Bool {
        used.load(ordering: .relaxed) - (own?.bytes ?? 0) < limit.load(ordering: .relaxed)
    }

    /// Counts a response that is being built, for as long as the result is kept.
    package func reserve(_ bytes: Int) -> Charge { Charge(bytes, to: self) }

    /// Set while calls wait for the budget. Connections that leave responses unread are then
    /// closed.
    package var isWanted: Bool {
        get { wanted.load(ordering: .relaxed) }
        set { wanted.store(newValue, ordering: .relaxed) }
    }

    /// Returns the message charged to this budget. Charge either all of a call's messages or none.
    package func charging(_ message: OutgoingMessage) -> OutgoingMessage {
        var message = message
        message.charge = Charge(message.size, to: self)
        return message
    }
}
