import NIOCore

/// Limits the open backend views for one kind of job; further jobs are queued. Each view prevents
/// freed space from being reused, and LMDB allows only 126 readers.
final class ViewSlots {
    private var free = 4
    private var queue = CircularBuffer<() -> Void>()
    private static let maxQueued = 1_000

    /// Runs `job` now or later; the job must call `release`. Returns false if the queue is full.
    func take(_ job: @escaping () -> Void) -> Bool {
        guard free == 0 else {
            free -= 1
            job()
            return true
        }
        guard queue.count < Self.maxQueued else { return false }
        queue.append(job)
        return true
    }

    func release() {
        if let next = queue.popFirst() { next() } else { free += 1 }
    }
}
