import Synchronization

/// Counts unsent response bytes across connections and threads. The application checks `hasRoom`
/// before it builds a large response.
package final class ResponseBudget: Sendable {
    /// Counts against the budget until its message is sent or dropped.
    final class Charge: Sendable {
        let budget: ResponseBudget
        private let bytes: Int

        fileprivate init(_ bytes: Int, to budget: ResponseBudget) {
            self.budget = budget
            self.bytes = bytes
            budget.used.add(bytes, ordering: .relaxed)
        }

        deinit { budget.used.subtract(bytes, ordering: .relaxed) }
    }

    private let limit: Int
    private let used = Atomic(0)
    private let wanted = Atomic(false)

    package init(limit: Int) { self.limit = limit }

    package var hasRoom: Bool { used.load(ordering: .relaxed) < limit }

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
