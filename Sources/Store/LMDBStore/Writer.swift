internal import CLMDB
internal import DiskIO
internal import Keyspace
internal import Synchronization

/// Makes the commits of a database, on one thread at a time.
///
///     1. append the large records to the value files, and sync those
///     2. commit the rows and the manifest to LMDB
///     3. remove the value files that the manifest no longer lists
///
/// Only step 2 decides what a start finds. What a crash leaves of the others is cleared away by the
/// next commit and not by the start, because only the WAL shows whether the rows are current.
final class Writer: @unchecked Sendable {  // one thread at a time
    private let database: Database
    private var folder: StoreFolder { database.folder }
    var environment: LMDBEnvironment
    /// As of the last commit.
    private(set) var manifest: Manifest
    private let values: ValueWriter
    private var reclaiming: Reclaiming?
    private var needsReset = true

    /// Reclaiming needs room before it frees any, and leaves this much to the WAL.
    private static let reserve = 128 << 20

    init(
        _ database: Database,
        _ environment: LMDBEnvironment,
        _ manifest: Manifest,
        isSyncing: Bool = true
    ) throws(BackendError) {
        self.database = database
        self.environment = environment
        self.manifest = manifest
        values = ValueWriter(database, isSyncing: true)
        if !isSyncing { try suspendSyncs() }
    }

    func suspendSyncs() throws(BackendError) {
        try environment.setSyncing(false)
        values.isSyncing = false
    }

    func resumeSyncs() throws(BackendError) {
        try values.syncAll(in: manifest)
        values.isSyncing = true
        try environment.setSyncing(true)
    }

    /// Commits what `body` has written, or nothing if it throws.
    func write(_ body: (WriteTransaction) throws(BackendError) -> Void) throws(BackendError) {
        do throws(BackendError) {
            try commit(body)
        } catch {
            (needsReset, reclaiming) = (true, nil)
            throw database.noting(error)
        }
    }

    private func commit(_ body: (WriteTransaction) throws(BackendError) -> Void)
        throws(BackendError)
    {
        // A member whose directory was deleted must go on, so that it can give a snapshot. It can
        // create no file, and keeps every record in its row.
        let isInPlace = environment.isInPlace
        let transaction = try WriteTransaction(
            environment,
            database,
            manifest,
            isInPlace ? values : nil
        )
        defer { transaction.end() }
        if isInPlace, needsReset {
            try values.reset(to: manifest)
            needsReset = false
        }
        try body(transaction)
        let dead = transaction.manifest.files.filter { $0.value.live == 0 }.map(\.key)
        for number in dead { transaction.manifest.files[number] = nil }
        try values.closeTail(ifAmong: dead)
        try values.finishCommit()
        try transaction.commit()
        manifest = transaction.manifest
        database.files.withLock { files in for number in dead { files[number] = nil } }
        // The commit has succeeded. The next one removes the files, or reports why it cannot.
        if isInPlace, (try? values.remove(dead)) == nil { needsReset = true }
    }

    // MARK: Reclaiming

    func write(_ batch: WriteBatch) throws(BackendError) {
        try write { transaction throws(BackendError) in
            try transaction.apply(batch)
            if reclaiming == nil {
                let rowBytes = Int(environment.fileSize)
                reclaiming = Reclaiming(dueIn: transaction.manifest, rowBytes: rowBytes)
            }
            let budget = Reclaiming.budget(adding: batch.byteCount)
            guard reclaiming != nil, transaction.hasValueFiles,
                try freeSpace() > budget + Self.reserve
            else { return }
            try reclaim(in: transaction, budget: budget)
        }
    }

    /// Moves the live records out of all files that have dead ones, in commits of their own.
    func reclaimAll() throws(BackendError) {
        guard environment.isInPlace else { return }
        reclaiming = Reclaiming(thoroughIn: manifest)
        while reclaiming != nil {
            try write { transaction throws(BackendError) in
                guard transaction.hasValueFiles else { return reclaiming = nil }
                try reclaim(in: transaction, budget: ValueFile.capacity)
            }
        }
    }

    private func reclaim(in transaction: WriteTransaction, budget: Int) throws(BackendError) {
        guard var round = reclaiming.take() else { return }
        try values.closeTail(ifAmong: round.files)
        try values.flush()
        guard let next = try transaction.move(from: round, budget: budget),
            !round.isFinished(in: transaction.manifest)
        else { return }
        round.next = next
        reclaiming = round
    }

    private func freeSpace() throws(BackendError) -> Int64 {
        try folder.onDisk { () throws(DiskError) in try folder.disk.freeSpace(folder.path) }
    }

    // MARK: Deleted files

    /// Returns the names of the files that it has written again.
    func putBackDeletedFiles() throws(BackendError) -> [String] {
        guard !manifest.files.isEmpty, environment.isInPlace else { return [] }
        let present = Set(try folder.listValues())
        let missing = manifest.files.filter { !present.contains($0.key) }
        for (number, use) in missing { try values.putBack(number, length: use.length) }
        return missing.keys.sorted().map(StoreFolder.name)
    }
}
