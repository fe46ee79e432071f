internal import CLMDB
internal import DiskIO
internal import Dispatch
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
    /// The owner opens its views of this.
    private let current: Mutex<LMDBEnvironment>
    var environment: LMDBEnvironment { current.withLock { $0 } }
    /// As of the last commit.
    private(set) var manifest: Manifest
    private let values: ValueWriter
    private var needsReset = true
    /// Unlinked files. The last close blocks until the disk has freed them, so they are kept here
    /// until the owner has renewed its view, and then closed on another thread.
    private var retired: [any Sendable] = []

    var holdsRetiredFiles: Bool { !retired.isEmpty }
    var isSyncing: Bool { values.isSyncing }

    init(
        _ database: Database,
        _ environment: LMDBEnvironment,
        _ manifest: Manifest,
        isSyncing: Bool = true
    ) throws(BackendError) {
        self.database = database
        current = Mutex(environment)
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
            needsReset = true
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
        retired += database.files.withLock { files in
            dead.compactMap { files.removeValue(forKey: $0) }
        }
        // The commit has succeeded. The next one removes the files, or reports why it cannot.
        if isInPlace, (try? values.remove(dead)) == nil { needsReset = true }
    }

    /// Commits a batch, and moves `budget` bytes of the round with it.
    ///
    /// - Returns: What is left of the round.
    func write(_ batch: WriteBatch, moving round: Reclaiming? = nil, budget: Int = 0)
        throws(BackendError) -> Reclaiming?
    {
        var rest: Reclaiming?
        try write { transaction throws(BackendError) in
            try transaction.apply(batch)
            guard var round, transaction.hasValueFiles else { return }
            try values.closeTail(ifAmong: round.files)
            try values.flush()
            guard let next = try transaction.move(from: round, budget: budget),
                !round.isFinished(in: transaction.manifest)
            else { return }
            round.next = next
            rest = round
        }
        return rest
    }

    // MARK: Retired files

    func replaceEnvironment(with fresh: LMDBEnvironment) {
        needsReset = true
        retired.append(current.withLock { exchange(&$0, with: fresh) })
    }

    /// Call before a commit, when the owner has renewed its view.
    func releaseRetiredFiles() {
        guard holdsRetiredFiles else { return }
        let files = Mutex(exchange(&retired, with: []))
        DispatchQueue.global().async { files.withLock { $0 = [] } }
    }

    // MARK: Deleted files

    /// Returns the names of the files that it has written again.
    func putBackValueFiles() throws(BackendError) -> [String] {
        guard !manifest.files.isEmpty else { return [] }
        let present = Set(try folder.listValues())
        let missing = manifest.files.filter { !present.contains($0.key) }
        for (number, use) in missing { try values.putBack(number, length: use.length) }
        return missing.keys.sorted().map(StoreFolder.name)
    }
}
