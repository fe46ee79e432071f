import CWriteback
import Libc
import Synchronization

/// An open file descriptor. As a `DiskLock`, it holds the file's `flock`.
final class FileHandle: DiskFile, DiskLock, TrackedFile {
    let path: String
    /// -1 once closed, so that a late call fails with EBADF instead of using a reused descriptor.
    private let descriptor: Atomic<Int32>

    init(_ descriptor: Int32, path: String) {
        self.descriptor = Atomic(descriptor)
        self.path = path
    }

    deinit {
        close()
    }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        // `count` may come from a corrupt file, so cap large allocations at the file size.
        let isSmall = count <= 1 << 16
        let wanted = Int(max(0, isSmall ? Int64(count) : min(Int64(count), try size() - offset)))
        let number = descriptor.load(ordering: .relaxed)
        var failure: Int32 = 0
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: wanted) { buffer, filled in
            while filled < buffer.count {
                let rest = unsafe UnsafeMutableBufferPointer(rebasing: buffer[filled...])
                let got = unsafe pread(
                    number,
                    rest.baseAddress,
                    rest.count,
                    off_t(offset) + off_t(filled)
                )
                if got > 0 {
                    filled += got
                } else if got == 0 {
                    break
                } else if errno != EINTR {
                    failure = errno
                    break
                }
            }
        }
        guard failure == 0 else { throw DiskError(errno: failure, "read", path) }
        return bytes
    }

    func write(_ bytes: RawSpan, at offset: Int64) throws(DiskError) {
        let number = descriptor.load(ordering: .relaxed)
        let failure = unsafe bytes.withUnsafeBytes { buffer -> Int32 in
            var written = 0
            while written < buffer.count {
                let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[written...])
                let put = unsafe pwrite(
                    number,
                    rest.baseAddress,
                    rest.count,
                    off_t(offset) + off_t(written)
                )
                if put >= 0 {
                    written += put
                } else if errno != EINTR {
                    return errno
                }
            }
            return 0
        }
        guard failure == 0 else { throw DiskError(errno: failure, "write", path) }
    }

    func sync() throws(DiskError) {
        while fdatasync(descriptor.load(ordering: .relaxed)) != 0 {
            guard errno == EINTR else { throw DiskError(errno: errno, "sync", path) }
        }
    }

    func startWriteback() {
        // Only a hint: `sync` writes the rest, and reports errors.
        _ = cwriteback_start(descriptor.load(ordering: .relaxed))
    }

    func awaitWriteback(before end: Int64) throws(DiskError) {
        // The kernel reports a failed write only once, so a later `sync` would succeed.
        let result = cwriteback_await(descriptor.load(ordering: .relaxed), end)
        guard result == 0 || result == -EINTR || result == -ENOSYS else {
            throw DiskError(errno: -result, "write", path)
        }
    }

    /// Copies the start of a file inside the kernel, and returns the bytes copied. It stops at any
    /// error: a file system may not support this, and a plain copy reports the others.
    func copyInKernel(from source: FileHandle) -> Int64 {
        var offset: Int64 = 0
        while true {
            let copied = cwriteback_copy(
                source.descriptor.load(ordering: .relaxed),
                descriptor.load(ordering: .relaxed),
                offset,
                16 << 20
            )
            guard copied > 0 else { return offset }
            offset += Int64(copied)
            startWriteback()
        }
    }

    func truncate(to size: Int64) throws(DiskError) {
        while ftruncate(descriptor.load(ordering: .relaxed), off_t(size)) != 0 {
            guard errno == EINTR else { throw DiskError(errno: errno, "truncate", path) }
        }
    }

    func size() throws(DiskError) -> Int64 { Int64(try status().st_size) }

    func isDeleted() throws(DiskError) -> Bool { try status().st_nlink == 0 }

    private func status() throws(DiskError) -> stat {
        var info = stat()
        guard unsafe fstat(descriptor.load(ordering: .relaxed), &info) == 0 else {
            throw DiskError(errno: errno, "inspect", path)
        }
        return info
    }

    func close() {
        let number = descriptor.exchange(-1, ordering: .acquiringAndReleasing)
        if number >= 0 {
            // Linux frees the number even when close reports an error, and what must be durable
            // was synced before: there is nothing left to do about a failure.
            _ = Libc.close(number)
        }
    }

    /// Throws `.locked` without waiting if another open file description holds the lock.
    func lock(isShared: Bool) throws(DiskError) {
        let mode = isShared ? LOCK_SH : LOCK_EX
        while flock(descriptor.load(ordering: .relaxed), mode | LOCK_NB) != 0 {
            if errno == EWOULDBLOCK {
                throw DiskError(.locked, "lock", path, reason: "another process holds the lock")
            }
            guard errno == EINTR else { throw DiskError(errno: errno, "lock", path) }
        }
    }

    func release() {
        close()
    }
}
