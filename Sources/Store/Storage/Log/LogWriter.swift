import Glibc
package import Raft

/// Writes the WAL on a dedicated thread, with one sync for all queued batches (group commit). A
/// second thread prepares the next segment.
///
/// Call `stop` before releasing the last reference.
package final class LogWriter: Sendable {
    package typealias Done = @Sendable (Result<Void, WALError>) -> Void

    private enum Work: Sendable {
        case batch(LogBatch, Done)
        case release(LogIndex, Done)

        var isRelease: Bool {
            if case .release = self { true } else { false }
        }

        var done: Done {
            switch self {
            case .batch(_, let done), .release(_, let done): done
            }
        }
    }

    private struct State {
        var queue: [Work] = []
        /// The WAL thread is writing and will check the queue afterwards.
        var isBusy = false
        var isStopping = false
    }

    private let state = Monitor(State())
    /// Touched only by the log's thread.
    private nonisolated(unsafe) let ownedLog: WAL
    private var wal: WAL { unsafe ownedLog }
    private let spare: SpareSegment
    private let threads: Threads
    private let onSync: @Sendable (Double) -> Void
    private let onWrite: @Sendable (Int64, Double) -> Void

    /// Starts the threads, which take exclusive ownership of `wal`.
    ///
    /// `onSync` gets the seconds that each sync took, on the thread that waited for it, and
    /// `onWrite` the bytes and seconds of each write, without its sync.
    package init(
        wal: sending WAL,
        name: String,
        onSync: @escaping @Sendable (Double) -> Void = { _ in },
        onWrite: @escaping @Sendable (Int64, Double) -> Void = { _, _ in }
    ) {
        self.onWrite = onWrite
        self.onSync = onSync
        let spare = wal.spare
        self.spare = spare
        unsafe ownedLog = wal
        threads = Threads()
        threads.start(
            SystemThread(name: "\(name)-wal") { [self] in run() },
            SystemThread(name: "\(name)-zero") { spare.run() }
        )
    }

    /// Queues a batch. `done` runs on the log's thread, in the order of the calls, when the batch
    /// is durable (or written, without `mustSync`) or has failed. After `stop` it fails at once,
    /// on the caller's thread.
    package func submit(_ batch: LogBatch, done: @escaping Done) {
        enqueue(.batch(batch, done))
    }

    /// Queues the removal of segments below an index, see `WAL.release`.
    package func release(before index: LogIndex, done: @escaping Done) {
        enqueue(.release(index, done))
    }

    /// Finishes what is queued, syncs, closes the log and waits for the threads. Not to be called
    /// from a `done`. Calling it again does nothing.
    package func stop() {
        let isFirst = state.withLock { state in
            defer { state.isStopping = true }
            return !state.isStopping
        }
        guard isFirst else { return }
        state.signalAll()
        spare.stop()
        threads.join()
    }

    private func enqueue(_ work: Work) {
        let (isAccepted, wakes) = state.withLock { state in
            guard !state.isStopping else { return (false, false) }
            state.queue.append(work)
            return (true, !state.isBusy)
        }
        if !isAccepted {
            work.done(.failure(.stopped))
        } else if wakes {
            state.signalAll()
        }
    }

    private func run() {
        while let works = next() {
            perform(works)
        }
        // Nothing acknowledged waits for this sync; its failure shows when the log is opened.
        _ = try? wal.sync()
        wal.close()
    }

    /// Waits for work, takes all of it and sets `isBusy`. Returns nil once stopped and drained.
    private func next() -> [Work]? {
        state.wait { state -> [Work]?? in
            state.isBusy = !state.queue.isEmpty
            if state.queue.isEmpty { return state.isStopping ? .some(nil) : nil }
            let works = state.queue
            state.queue = []
            return works
        }
    }

    /// Performs the work in order, with one sync for each run of consecutive batches.
    private func perform(_ works: [Work]) {
        var batches: [LogBatch] = []
        var waiting: [Done] = []
        for (position, work) in works.enumerated() {
            if case .batch(let batch, let done) = work {
                batches.append(batch)
                waiting.append(done)
            }
            let isLast = position == works.count - 1
            if !batches.isEmpty, isLast || work.isRelease {
                let result = write(batches)
                waiting.forEach { $0(result) }
                batches.removeAll()
                waiting.removeAll()
            }
            if case .release(let index, let done) = work {
                done(Result { () throws(WALError) in try wal.release(before: index) })
            }
        }
    }

    /// Writes the batches with one write and at most one sync.
    private func write(_ batches: [LogBatch]) -> Result<Void, WALError> {
        var seconds: Double?
        var writeSeconds = 0.0
        let before = wal.writtenBytes
        let result = Result { () throws(WALError) in
            for batch in batches {
                if let marker = batch.marker {
                    try wal.append(marker)
                }
                try wal.append(batch.entries, hardState: batch.hardState)
            }
            let start = monotonicSeconds()
            try wal.write()
            writeSeconds = monotonicSeconds() - start
            guard batches.contains(where: { $0.mustSync || $0.marker != nil }) else {
                return try wal.flush()
            }
            try wal.sync()
            seconds = monotonicSeconds() - start
        }
        onWrite(wal.writtenBytes - before, writeSeconds)
        if let seconds { onSync(seconds) }
        return result
    }

    private func monotonicSeconds() -> Double {
        var now = timespec()
        unsafe clock_gettime(CLOCK_MONOTONIC, &now)
        return Double(now.tv_sec) + Double(now.tv_nsec) / 1e9
    }
}
