internal import CLMDB
internal import DiskIO
internal import Glibc
internal import Keyspace

/// Shrinks `rows.mdb` by replacing it with `rows.mdb.compact`, into which the rows are appended
/// again so that they fill their pages. It runs in steps between commits, which only add rows at
/// the end of table `key` and delete others.
///
/// The last step copies the other tables and syncs. The copy is then renamed over the original, so
/// `rows.mdb` is complete after any crash. LMDB's lock file is valid for only one data file and is
/// removed before the rename: the next open creates a new one, and readers of the old file keep
/// theirs.
final class CompactCopy {
    private let folder: StoreFolder
    private let target: LMDBEnvironment
    /// The first row of table `key` that is not copied yet.
    private var next: [UInt8] = []
    /// Copied rows that the original has lost since the last step.
    private var deleted: [RecordKey] = []
    private var totals = Manifest().totals

    init(of folder: StoreFolder, mapSize: Int) throws(BackendError) {
        try Self.discard(in: folder)
        self.folder = folder
        target = try LMDBEnvironment(creating: folder.compactRows, in: folder, mapSize: mapSize)
    }

    static func discard(in folder: StoreFolder) throws(BackendError) {
        try remove(folder.compactRows, "remove an unfinished copy")
    }

    private static func remove(_ path: String, _ operation: String) throws(BackendError) {
        if unsafe unlink(path) != 0, errno != ENOENT {
            throw LMDBEnvironment.error(errno, operation, path)
        }
    }

    func noteDeletions(_ keys: [RecordKey]) {
        guard let first = RecordKey(next.span) else { return }
        deleted += keys.lazy.filter { $0 < first }
    }

    /// Copies about `budget` bytes. Returns true once the copy equals the last commit.
    func step(from source: LMDBEnvironment, budget: Int) throws(BackendError) -> Bool {
        let reading = try unsafe source.begin(MDB_RDONLY, "begin copying")
        defer { unsafe mdb_txn_abort(reading) }
        let writing = try unsafe target.begin(0, "begin a defragmented copy")
        let isComplete: Bool
        do throws(BackendError) {
            try unsafe repeatDeletions(in: writing)
            let rest = try unsafe copy(.key, from: next, source, reading, writing, budget: budget)
            (next, isComplete) = (rest ?? [], rest == nil)
            for table in Table.allCases where isComplete && table != .key {
                _ = try unsafe copy(table, from: [], source, reading, writing, budget: .max)
            }
            if isComplete, try unsafe source.manifest(in: reading).totals != totals {
                throw folder.damage("the rows are not those that were written")
            }
        } catch {
            unsafe mdb_txn_abort(writing)
            throw error
        }
        try unsafe LMDBEnvironment.check(mdb_txn_commit(writing), "write a copy", folder.path)
        // A backlog of gigabytes would delay the syncs of the WAL.
        try unsafe LMDBEnvironment.check(mdb_env_sync(target.pointer, 1), "sync", folder.path)
        return isComplete
    }

    private func repeatDeletions(in writing: OpaquePointer) throws(BackendError) {
        var cursor = try unsafe Cursor(.key, in: writing, of: target)
        defer { cursor.close() }
        for key in exchange(&deleted, with: []).map(\.bytes) {
            guard try cursor.find(key.span) else { throw folder.damage("a row is missing") }
            try cursor.withRow { key, row throws(BackendError) in
                totals[Table.key.rawValue].remove(row, key: key)
            }
            try cursor.delete()
        }
    }

    /// - Returns: The row to go on with; nil at the end of the table.
    private func copy(
        _ table: Table,
        from start: [UInt8],
        _ source: LMDBEnvironment,
        _ reading: OpaquePointer,
        _ writing: OpaquePointer,
        budget: Int
    ) throws(BackendError) -> [UInt8]? {
        var rows = try unsafe Cursor(table, in: reading, of: source)
        defer { rows.close() }
        let end = try unsafe Cursor(table, in: writing, of: target)
        defer { end.close() }
        let check = RowCheck(folder, [:])
        var (left, ahead) = (budget, ScanAhead(source.cache))
        var hasRow = try rows.seek(start.span)
        while hasRow, left > 0 {
            unsafe ahead.pass(row: rows.memory)
            try rows.withRow { key, row throws(BackendError) in
                try check.verify(row, key: key, in: table)
                try end.put(key, row, flags: MDB_APPEND)
                if table != .manifest { totals[table.rawValue].add(row, key: key) }
                left -= key.count + row.count
            }
            hasRow = try rows.next()
        }
        guard hasRow else { return nil }
        return try rows.withRow { key, _ throws(BackendError) in [UInt8](copying: key) }
    }

    /// Gives a complete copy the original's name.
    static func adopt(in folder: StoreFolder) throws(BackendError) {
        try remove(folder.rows + "-lock", "remove the lock file")
        try folder.onDisk { () throws(DiskError) in
            try folder.disk.rename(folder.compactRows, to: folder.rows)
            try folder.disk.syncDirectory(folder.path)
        }
    }
}
