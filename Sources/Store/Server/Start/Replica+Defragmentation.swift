import Keyspace
import Logging
import NIOCore

extension Replica {
    /// Defragments the backend if it has at least `threshold` bytes of unused space. Call it before
    /// the first turn. A copy that cannot be written, as on a full disk, is only logged.
    func defragment(ifFreeing threshold: Int64, _ logger: Logger) throws(Fatal) {
        let rows = backend.backend
        let sizes: Logger.Metadata = [
            "current-db-size-bytes": "\(rows.sizeOnDisk)",
            "current-db-size-in-use-bytes": "\(rows.sizeInUse)",
            "bootstrap-defrag-threshold-bytes": "\(threshold)",
        ]
        guard rows.sizeOnDisk - rows.sizeInUse >= threshold else {
            return logger.info("Skipping defragmentation", metadata: sizes)
        }
        logger.info("defragmenting backend", metadata: sizes)
        let start = NIODeadline.now()
        do throws(BackendError) {
            if let failure = try rows.defragment() {
                return logger.error("failed to defragment backend", metadata: ["why": "\(failure)"])
            }
        } catch {
            throw .backend(error)
        }
        backend.timings.defragmentations.observe(start.secondsAgo)
        logger.info("finished defragmenting backend", metadata: ["bytes": "\(rows.sizeOnDisk)"])
    }
}
