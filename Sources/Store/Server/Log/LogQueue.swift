import Dispatch
import Synchronization

/// Writes log lines on a thread of its own, so that a full pipe or a stalled disk delays nothing
/// else. It drops the lines that do not fit.
final class LogQueue: Sendable {
    private static let maxBytes = 4 << 20
    private static let droppedInProcess = Atomic(0)

    static var dropped: Int { droppedInProcess.load(ordering: .relaxed) }

    private let queue = DispatchQueue(label: "log")
    private let state = Mutex((bytes: 0, unreported: 0))

    /// - Parameter write: Gets the number of lines that were dropped just before these.
    func add(lines: Int, bytes: Int, _ write: @escaping @Sendable (_ dropped: Int) -> Void) {
        let dropped = state.withLock { state -> Int? in
            guard state.bytes < Self.maxBytes else {
                state.unreported += lines
                return nil
            }
            state.bytes += bytes
            return exchange(&state.unreported, with: 0)
        }
        guard let dropped else {
            Self.droppedInProcess.add(lines, ordering: .relaxed)
            return
        }
        queue.async { [self] in
            write(dropped)
            state.withLock { $0.bytes -= bytes }
        }
    }

    /// Waits for the queued lines before the process exits, but not for a stuck destination.
    func flush() {
        let done = DispatchSemaphore(value: 0)
        queue.async { done.signal() }
        _ = done.wait(timeout: .now() + .seconds(2))
    }
}
