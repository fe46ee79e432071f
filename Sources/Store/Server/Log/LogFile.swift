import DiskIO
import Glibc
import Synchronization

/// A file that log lines are appended to, from any thread.
final class LogFile: Sendable {
    private struct State {
        var descriptor: Int32
        var size: Int64
        /// The time in the newest backup's name, which the next backup must not reuse.
        var rotatedAt: Int64 = 0
    }

    private let path: String
    private let rotation: LogRotation?
    private let state: Mutex<State>

    init(_ path: String, rotation: LogRotation?) throws(DiskError) {
        let disk = FileDisk()
        // etcd creates the directory only for a rotated file.
        if rotation != nil { try disk.createDirectory(Path.parent(of: path)) }
        let size = try disk.status(path)?.size ?? 0
        let descriptor = try Self.openForAppending(path)
        self.path = path
        self.rotation = rotation
        state = Mutex(State(descriptor: descriptor, size: size))
    }

    deinit {
        let descriptor = state.withLock { $0.descriptor }
        _ = Glibc.close(descriptor)
    }

    func append(_ line: String) {
        let count = Int64(line.utf8.count)
        state.withLock { current in
            if let rotation, current.size > 0, current.size + count > rotation.maxBytes {
                rotate(&current, by: rotation)
            }
            // A log that cannot be written has nowhere to report it.
            _ = unsafe Glibc.write(current.descriptor, line, Int(count))
            current.size += count
        }
    }

    /// After a failure, logging continues in the open file, and rotation is retried after another
    /// `maxBytes`.
    private func rotate(_ current: inout State, by rotation: LogRotation) {
        let disk = FileDisk()
        let now = max(WallClock.milliseconds(), current.rotatedAt + 1)
        current.rotatedAt = now
        current.size = 0
        do throws(DiskError) {
            if try disk.status(path) != nil {
                try disk.rename(path, to: LogRotation.backup(of: path, milliseconds: now))
            }
            let next = try Self.openForAppending(path)
            _ = Glibc.close(current.descriptor)
            current.descriptor = next
            let directory = Path.parent(of: path)
            let names = try disk.list(directory)
            for name in rotation.expired(among: names, of: path, milliseconds: now) {
                try disk.remove(Path.join(directory, name))
            }
        } catch {
            StandardStream.error.write("etcd-member: cannot rotate the log: \(error)\n")
        }
    }

    private static func openForAppending(_ path: String) throws(DiskError) -> Int32 {
        let descriptor = unsafe Glibc.open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw DiskError(errno: errno, "open the log file", path) }
        return descriptor
    }
}
