import Synchronization

/// Bounds the number of requests in flight. The others wait in the order of their arrival.
package final class RequestLimit: Sendable {
    private struct State {
        var free: Int
        var lastTicket = 0
        var waiting: [(ticket: Int, turn: AsyncStream<Never>.Continuation)] = []
    }

    private let state: Mutex<State>

    package init(_ limit: Int) {
        state = Mutex(State(free: limit))
    }

    package var waitingCount: Int { state.withLock { $0.waiting.count } }

    /// Takes a slot, which the caller must `release`. Returns false, without a slot, if the task is
    /// canceled or the timeout passes first.
    package func acquire(timeout: Duration? = nil) async -> Bool {
        let (turn, continuation) = AsyncStream.makeStream(of: Never.self)
        let ticket: Int? = state.withLock { state in
            if state.free > 0 {
                state.free -= 1
                return nil
            }
            state.lastTicket += 1
            state.waiting.append((ticket: state.lastTicket, turn: continuation))
            return state.lastTicket
        }
        guard let ticket else { return true }
        await withTaskGroup(of: Void.self) { group in
            group.addTask { for await _ in turn {} }
            if let timeout { group.addTask { try? await Task.sleep(for: timeout) } }
            await group.next()
            group.cancelAll()
        }
        // A ticket that has left the queue holds a slot, even if the wait timed out or was
        // canceled.
        return state.withLock { state in
            guard let index = state.waiting.firstIndex(where: { $0.ticket == ticket }) else {
                return true
            }
            state.waiting.remove(at: index)
            return false
        }
    }

    package func release() {
        let next: AsyncStream<Never>.Continuation? = state.withLock { state in
            if !state.waiting.isEmpty { return state.waiting.removeFirst().turn }
            state.free += 1
            return nil
        }
        next?.finish()
    }
}
