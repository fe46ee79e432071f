import GRPC
import NIOCore

/// Bounds the memory of large responses that are being built or are unread, for the whole member.
/// At the limit, reads with a large response wait; other requests are served as usual.
final class LargeResponses {
    /// Responses up to this size have only the limit of their connection.
    static let threshold = 64 << 10

    let budget: ResponseBudget
    private let eventLoop: any EventLoop
    private var waiting = CircularBuffer<Waiter>()

    private struct Waiter {
        let call: ServerCall
        var reservation: ResponseBudget.Charge?
        let retry: () -> Void
    }

    init(limit: Int, eventLoop: any EventLoop) {
        budget = ResponseBudget(limit: limit)
        self.eventLoop = eventLoop
    }

    var hasRoom: Bool { budget.hasRoom }

    func hasRoom(for bytes: Int) -> Bool { bytes <= Self.threshold || hasRoom }

    /// Calls `retry` once the budget allows it, unless the call has ended by then.
    func awaitRoom(for call: ServerCall, _ retry: @escaping () -> Void) {
        waiting.append(Waiter(call: call, retry: retry))
        startChecking()
    }

    /// Two reservations would wait for each other.
    var mayAwaitFit: Bool { waiting.first?.reservation == nil }

    /// Calls `resume` once the reservation fits. It keeps later calls out meanwhile.
    func awaitFit(
        of reservation: ResponseBudget.Charge,
        for call: ServerCall,
        _ resume: @escaping () -> Void
    ) {
        waiting.prepend(Waiter(call: call, reservation: reservation, retry: resume))
        startChecking()
    }

    private func startChecking() {
        guard !budget.isWanted else { return }
        budget.isWanted = true
        scheduleCheck()
    }

    /// Answers a unary call. Its response is counted if it is large.
    func respond(to call: ServerCall, with message: OutgoingMessage) {
        guard let call = call as? UnaryCall else { fatalError("unary response to a stream") }
        call.respond(message.size > Self.threshold ? budget.charging(message) : message)
    }

    /// Sends a part of a response that is large as a whole.
    func send(_ message: OutgoingMessage, on stream: ServerStream) {
        stream.send(budget.charging(message))
    }

    /// Other threads free the budget, so it is polled. Calls resume one at a time, since a
    /// response's size is known only once it is built.
    private func scheduleCheck() {
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(2)) {
            while self.waiting.first?.call.isOver == true { self.waiting.removeFirst() }
            let fits = self.waiting.first?.reservation.map(self.budget.fits) ?? self.hasRoom
            if fits { self.waiting.popFirst()?.retry() }
            self.budget.isWanted = !self.waiting.isEmpty
            if self.budget.isWanted { self.scheduleCheck() }
        }
    }
}
