internal import CLMDB
internal import CWriteback
internal import Glibc
internal import Keyspace
internal import Storage
internal import Synchronization

/// Defragments an LMDB store by replacing `rows.mdb` with a compacted copy, `rows.mdb.compact`.
///
/// The copy is synced, renamed over the original, and the directory is synced. Nothing is committed
/// in between, so `rows.mdb` is complete after any crash. LMDB's lock file is valid for only one
/// data file and is removed before the rename: the next open creates a new one, and readers of the
/// old file keep theirs.
struct CompactCopy {
    private let directory: String
    private let original: String
    private let copy: String

    /// The copy is at most two such steps ahead of the disk.
    private static let syncBytes = 8 << 20
    private static let pieceBytes = 1 << 20
    /// `F_SETPIPE_SZ`, which Swift does not import.
    private static let setPipeSize: Int32 = 1031

    private struct SyncFailure: Error {
        let code: Int32
    }

    init(of folder: StoreFolder) {
        directory = folder.path
        original = folder.rows
        copy = folder.rows + ".compact"
    }

    func discard() throws(BackendError) {
        let failed = unsafe unlink(copy) != 0 && errno != ENOENT
        if failed { throw LMDBEnvironment.error(errno, "remove an unfinished copy", copy) }
    }

    func write(_ environment: LMDBEnvironment) throws(BackendError) {
        try discard()
        let flags = O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC
        let descriptor = unsafe open(copy, flags, 0o600)
        guard descriptor >= 0 else {
            throw LMDBEnvironment.error(errno, "create a defragmented copy", copy)
        }
        var code = Self.copy(environment, to: descriptor)
        if code == 0, fsync(descriptor) != 0 { code = errno }
        if Glibc.close(descriptor) != 0, code == 0 { code = errno }
        if code != 0 {
            try discard()
            throw LMDBEnvironment.error(code, "write a defragmented copy", copy)
        }
    }

    /// LMDB writes faster than a disk, and a backlog of gigabytes would delay the log's syncs. So
    /// the copy passes through a pipe, whose reader waits for the disk. Returns an errno or 0.
    private static func copy(_ environment: LMDBEnvironment, to file: Int32) -> Int32 {
        var ends: [Int32] = [0, 0]
        guard unsafe pipe(&ends) == 0 else { return errno }
        // Neither setting changes the result. A larger pipe saves switches between the threads.
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        _ = fcntl(ends[1], setPipeSize, Int32(pieceBytes))
        let (reader, writer) = (ends[0], ends[1])
        let failure = Mutex<Int32>(0)
        let thread = SystemThread(name: "defragment") {
            let code = drain(reader, into: file)
            _ = Glibc.close(reader)
            failure.withLock { $0 = code }
        }
        let code = unsafe mdb_env_copyfd2(environment.pointer, writer, UInt32(MDB_CP_COMPACT))
        _ = Glibc.close(writer)
        thread.join()
        let drained = failure.withLock { $0 }
        return drained != 0 ? drained : code
    }

    /// Each sync runs while the next step is copied.
    private static func drain(_ pipe: Int32, into file: Int32) -> Int32 {
        var piece = [UInt8](repeating: 0, count: pieceBytes)
        let syncs = BackgroundWork<SyncFailure>(named: "defragment")
        var failure: Int32 = 0
        var unsynced = 0
        while case let count = fill(&piece, from: pipe), count != 0 {
            guard count > 0 else { return errno }
            // Read on after an error: on a broken pipe, LMDB may wait for ever for a SIGPIPE.
            guard failure == 0 else { continue }
            failure = write(piece[..<count], to: file)
            // Only a hint: the next sync reports errors.
            _ = cwriteback_start(file)
            unsynced += count
            guard failure == 0, unsynced >= syncBytes else { continue }
            unsynced = 0
            failure = errorNumber { () throws(SyncFailure) in
                try syncs.start {
                    fdatasync(file) == 0 ? .success(()) : .failure(SyncFailure(code: errno))
                }
            }
        }
        // The kernel reports a failed write only once, so a later sync would succeed.
        let synced = errorNumber { () throws(SyncFailure) in try syncs.wait() }
        return failure != 0 ? failure : synced
    }

    private static func errorNumber(of body: () throws(SyncFailure) -> Void) -> Int32 {
        do {
            try body()
            return 0
        } catch {
            return error.code
        }
    }

    /// Returns the bytes read, which are fewer only at the end, or -1 with `errno` set.
    private static func fill(_ piece: inout [UInt8], from pipe: Int32) -> Int {
        var filled = 0
        while filled < piece.count {
            let count = unsafe piece.withUnsafeMutableBytes {
                unsafe read(pipe, $0.baseAddress?.advanced(by: filled), $0.count - filled)
            }
            if count == 0 { break }
            if count < 0, errno != EINTR { return -1 }
            filled += max(count, 0)
        }
        return filled
    }

    private static func write(_ bytes: ArraySlice<UInt8>, to file: Int32) -> Int32 {
        var rest = bytes
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(file, $0.baseAddress, $0.count)
            }
            if count < 0, errno != EINTR { return errno }
            rest = rest.dropFirst(max(count, 0))
        }
        return 0
    }

    func adopt() throws(BackendError) {
        let lock = original + "-lock"
        if unsafe unlink(lock) != 0, errno != ENOENT {
            throw LMDBEnvironment.error(errno, "remove the lock file", lock)
        }
        guard unsafe rename(copy, original) == 0 else {
            throw LMDBEnvironment.error(errno, "rename the defragmented copy", copy)
        }
        let descriptor = unsafe open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw LMDBEnvironment.error(errno, "open the directory", directory)
        }
        let failed = fsync(descriptor) != 0
        let code = errno
        _ = Glibc.close(descriptor)
        if failed { throw LMDBEnvironment.error(code, "sync the directory", directory) }
    }
}
