import Synchronization

/// Wakes one waiting task. Signals that arrive while no task waits are coalesced into one wake-up.
package final class WakeSignal: Sendable {
    private struct State {
        var hasRung = false
        var waiter: AsyncStream<Never>.Continuation?
    }

    private let state = Mutex(State())

    package init() {}

    package func ring() {
        let waiter = state.withLock { state in
            state.hasRung = true
            return state.waiter
        }
        waiter?.finish()
    }

    /// Returns at the next `ring()`, after the limit, or when the task is canceled.
    package func wait(atMost limit: Duration) async {
        let (stream, continuation) = AsyncStream.makeStream(of: Never.self)
        let hasRung = state.withLock { state in
            state.waiter = continuation
            return state.hasRung
        }
        if !hasRung {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { for await _ in stream {} }
                // Cancellation only ends the sleep early.
                group.addTask { try? await Task.sleep(for: limit) }
                await group.next()
                group.cancelAll()
            }
        }
        state.withLock { state in
            state.waiter = nil
            state.hasRung = false
        }
    }
}
