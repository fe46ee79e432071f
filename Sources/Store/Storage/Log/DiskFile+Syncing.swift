package import DiskIO
import Dispatch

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
        let written = DispatchSemaphore(value: 0)
        let sync: @Sendable () -> Result<Void, Failure> = {
            Result { () throws(DiskError) in
                repeat {
                    try self.sync()
                } while written.wait(timeout: DispatchTime.now() + 0.02) == .timedOut
            }
            .mapError(failure)
        }
        let (_, value) = try inParallel(sync) { () throws(Failure) in
            defer { written.signal() }
            return try write()
        }
        return value
    }
}
