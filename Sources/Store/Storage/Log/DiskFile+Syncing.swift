package import DiskIO
import Glibc

extension DiskFile {
    /// Runs `write` while another thread syncs the file again and again. What `write` wrote last
    /// still needs a sync.
    ///
    /// A virtual disk accepts gigabytes into its cache, and may start to store them only when it is
    /// flushed. This keeps it working while the CPU produces the next bytes.
    package func syncing<Value, Failure: Error>(
        orThrow failure: @escaping @Sendable (DiskError) -> Failure,
        during write: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let isWritten = Monitor(false)
        let sync: @Sendable () -> Result<Void, Failure> = {
            Result { () throws(DiskError) in
                repeat {
                    try self.sync()
                    usleep(20_000)
                } while !isWritten.withLock({ $0 })
            }
            .mapError(failure)
        }
        let (_, value) = try inParallel(sync) { () throws(Failure) in
            defer { isWritten.withLock { $0 = true } }
            return try write()
        }
        return value
    }
}
