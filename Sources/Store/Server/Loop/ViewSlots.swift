import NIOCore

/// Limits the open backend views for one kind of job; further jobs are queued. Each view prevents
/// freed space from being reused, and LMDB allows only 126 readers.
final class ViewSlots {
    private var free: Int
    private var line = CircularBuffer<() -> Void>()
    private let longestLine: Int

    init(count: Int = 4, longestLine: Int = 1_000) {
        free = count
        self.longestLine = longestLine
    }

    /// Runs `job` now or later; the job must call `release`. Returns false if the queue is full.
    func take(_ job: @escaping () -> Void) -> Bool {
        guard free == 0 else {
            free -= 1
            job()
            return true
        }
        guard line.count < longestLine else { return false }
        line.append(job)
        return true
    }

    func release() {
        if let next = line.popFirst() { next() } else { free += 1 }
    }
}
