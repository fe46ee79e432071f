import CLinux
import Keyspace
import Logging
import NIOCore
import NIOPosix

/// The thread that commits batches in order.
final class BackendThread: Sendable {
    private let pool = NIOThreadPool(numberOfThreads: 1)
    let backend: any Backend
    let timings: DiskTimings

    init(_ backend: any Backend, timings: DiskTimings) {
        self.backend = backend
        self.timings = timings
        pool.start()
    }

    /// `done` runs on the thread, when the batch is durable or has failed.
    func commit(
        _ batch: WriteBatch,
        done: @escaping @Sendable (Result<Void, BackendError>) -> Void
    ) {
        pool.submit { state in
            guard state == .active else { return }
            let start = NIODeadline.now()
            let result = Result { () throws(BackendError) in try self.backend.commit(batch) }
            self.timings.commits.observe(start.secondsAgo)
            done(result)
        }
    }

    /// A deleted value file would be missed only at the next start, when it is too late.
    func putBackDeletedFiles(_ logger: Logger) {
        pool.submit { state in
            if state == .active { self.putBackDeletedFilesNow(logger) }
        }
    }

    /// Call on the thread, or once it has stopped.
    func putBackDeletedFilesNow(_ logger: Logger) {
        do throws(BackendError) {
            for name in try backend.putBackDeletedFiles() {
                logger.warning("wrote a deleted database file again", metadata: ["file": "\(name)"])
            }
        } catch  where error.kind != .closed {
            logger.error("failed to look for deleted database files", metadata: ["why": "\(error)"])
        } catch {
            // A snapshot has replaced the backend.
        }
    }

    /// Returns the free memory of this thread's malloc arena to the system.
    func releaseFreeMemory() {
        pool.submit { state in
            if state == .active { clinux_release_free_memory() }
        }
    }

    /// Waits for any commit in progress. The event loop may still read from the backend, and is
    /// responsible for closing it.
    func stop() async {
        // The only error is "already shut down".
        try? await pool.shutdownGracefully()
    }
}
