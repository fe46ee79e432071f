import DiskIO
package import EtcdProto
import Keyspace
import Logging
package import Member
package import Raft
import SimulationKit
package import Storage
package import StorageDoubles

/// A corrupted WAL opened without error, but with other contents than were synced.
struct UndetectedCorruption: Error, CustomStringConvertible {
    let found: DurableState
    let durable: DurableState

    var description: String {
        "its corrupted WAL was opened as \(found), but was synced as \(durable)"
    }
}

/// One simulated machine: a disk, a backend and, while running, a member. Like `LogWriter`, it
/// writes all queued WAL batches with one sync.
package final class Machine {
    package let name: String
    package let id: MemberID
    package private(set) var disk = MemoryDisk()
    /// The rows that its backend files refer to.
    let rows = RowArchive()
    package private(set) var backend: RowFile?
    package private(set) var member: Member?
    package private(set) var wal: WAL?
    var durable = DurableState()
    var isBackendDue = false
    /// Whether a WAL bit was flipped, in which case a failed start is correct.
    var isRotten = false
    /// Whether the machine has not started since its WAL was corrupted.
    var wasJustDamaged = false
    /// Whether the machine will never run again: its WAL is corrupt, or its member was removed.
    var isGone = false
    /// Whether a member was ever told of a full disk, in which case it may drop its log.
    var wasShortOfSpace = false
    private var hasMoreMemory = false
    private var runCount = 0
    /// The highest revision that a client had seen when the member started.
    var revisionAtStart: Int64 = 0
    /// The WAL's contents when it was last opened.
    private(set) var found: WAL.Contents?

    var receiving: SimulatedTransfer?
    /// The index of the snapshot that Raft has accepted, until the member is reopened with it.
    var taken: LogIndex?
    /// Whether the member is about to be closed and reopened from disk.
    var isReopening = false
    private var spoolCount = 0

    /// The member's watch streams, which survive a snapshot installation.
    var watches: SimulatedWatchService?
    var tickDue = 0
    /// An injected bug: the lessor will count time from before the member was elected.
    var countsPast = false

    enum Work {
        case batch(number: UInt64, LogBatch)
        case release(before: LogIndex)
    }

    var queue: [Work] = []
    /// The end of the log's tail after the last sync, and after the one before.
    var syncedEnd: (segment: String, offset: Int64) = ("", 0)
    var stableEnd: (segment: String, offset: Int64) = ("", 0)
    /// Written and not yet synced.
    var unsynced: [(number: UInt64, batch: LogBatch)] = []

    private let first: Startup.FirstStartMode
    let options: WorldOptions

    private static let directory = "/data/member"
    private static let spoolDirectory = directory + "/snapshot"
    static let logDirectory = directory + "/wal"

    /// Creates an empty machine. `first` says how its member starts without a WAL.
    init(_ name: String, _ id: MemberID, _ first: Startup.FirstStartMode, _ options: WorldOptions) {
        self.name = name
        self.id = id
        self.first = first
        self.options = options
        rows.reclaimsPerCommit = options.reclaimsPerCommit
    }

    package var syncedIndex: LogIndex { durable.lastIndex }
    package var syncedTerm: Term { durable.term }

    /// The backend directories on the current disk.
    var store: StoreDirectories {
        StoreDirectories(in: Self.directory, on: disk) {
            [disk, rows] directory throws(BackendError) in
            try RowFile(in: directory, on: disk, rows)
        }
    }

    /// Starts a member from the disk's contents.
    func start(at milliseconds: Int) throws {
        runCount += 1
        receiving = nil
        isReopening = false
        try disk.removeAll(Self.spoolDirectory)
        try disk.createDirectory(Self.spoolDirectory)
        if options.bugs.contains(.appliesTwice) { forgetApplied() }
        if options.bugs.contains(.forgetsLeases) { forgetLeases() }
        let (rows, keyspace, open) = try Startup.open(
            store,
            on: disk,
            directory: Self.logDirectory,
            first: first,
            memoryBytes: options.logMemoryBytes,
            segmentSize: options.segmentSize
        )
        let found = DurableState(
            term: open.contents.hardState.term,
            vote: open.contents.hardState.vote,
            lastIndex: open.contents.lastIndex
        )
        if wasJustDamaged, found != durable {
            open.wal.close()
            throw UndetectedCorruption(found: found, durable: durable)
        }
        wasJustDamaged = false
        taken = nil
        wal = open.wal
        backend = rows as? RowFile
        durable = found
        self.found = open.contents
        queue = []
        unsynced = []
        isBackendDue = false
        syncedEnd = ("", 0)
        stableEnd = ("", 0)
        member = try Member(
            configuration: configuration(open, at: milliseconds),
            keyspace: keyspace,
            backend: rows,
            contents: open.contents,
            logger: Logger(label: name) { _ in SwiftLogNoOpLogHandler() }
        )
    }

    private func configuration(
        _ open: Startup.OpenLog,
        at milliseconds: Int
    ) -> MemberConfiguration {
        var configuration = MemberConfiguration(
            name: name,
            memberID: open.memberID,
            clusterID: open.clusterID,
            peerURLs: ["http://\(name):2380"],
            clientURLs: ["http://\(name):2379"],
            seed: id.rawValue &+ UInt64(runCount),
            startMilliseconds: UInt64(milliseconds)
        )
        configuration.tickMilliseconds = options.tick
        configuration.snapshotCount = options.snapshotCount
        configuration.catchUpEntries = options.catchUpEntries
        configuration.catchUpBytes = options.catchUpBytes
        configuration.laggardBytes = options.laggardBytes
        configuration.laggardPercent = options.laggardPercent
        configuration.logMemoryBytes = options.logMemoryBytes
        configuration.limits.entriesPerTurn = options.entriesPerTurn
        configuration.limits.keysPerTurn = options.entriesPerTurn
        configuration.limits.pendingBytes = options.pendingBytes
        configuration.limits.waitingBytes = options.pendingBytes
        configuration.limits.indexBytes = hasMoreMemory ? .max : options.indexBytes
        configuration.quotaBackendBytes = options.quotaBytes
        configuration.preVote = options.preVote
        configuration.writeLogPrefixes = [[]]
        configuration.strictReconfigCheck = options.strictReconfigCheck
        if let seconds = options.checkpointSeconds {
            configuration.leaseCheckpoint = true
            configuration.leaseCheckpointSeconds = seconds
        }
        return configuration
    }

    /// Lifts the limit on the index, as a user would once puts are refused.
    func addMemory() {
        hasMoreMemory = true
        member?.limitWrites(pendingBytes: options.pendingBytes, waitingBytes: options.pendingBytes)
    }

    /// Simulates a kill (`.everything`) or a power loss. After a kill, unsynced writes stay in the
    /// page cache: visible to the next run, but not durable.
    func crash(_ tear: MemoryDisk.TornWriteMode, seed: UInt64) {
        close()
        if tear != .everything || disk.isCrashed {
            disk = disk.afterPowerLoss(seed: seed, tear: tear == .everything ? nil : tear)
        }
    }

    func close() {
        member = nil
        wal?.close()
        wal = nil
        backend?.close()
        backend = nil
        receiving = nil
        isReopening = false
    }

    /// An injected bug: loses the consistent index but keeps the state.
    private func forgetApplied() {
        var batch = WriteBatch(number: 1)
        batch.writes.append(
            WriteBatch.Write(bucket: .meta, key: MetaKey.consistentIndex, value: nil)
        )
        batch.writes.append(WriteBatch.Write(bucket: .meta, key: MetaKey.term, value: nil))
        guard let rows = try? store.open() else { return }
        try? rows.commit(batch)
        rows.close()
    }

    /// An injected bug: loses the leases but keeps their keys.
    private func forgetLeases() {
        guard let rows = try? store.open() else { return }
        defer { rows.close() }
        var batch = WriteBatch(number: 1)
        try? rows.scan(.lease, from: []) { key, _ in
            let key = key.indices.map { key[$0] }
            batch.writes.append(WriteBatch.Write(bucket: .lease, key: key, value: nil))
            return true
        }
        if !batch.writes.isEmpty { try? rows.commit(batch) }
    }
}

// MARK: - Snapshots
extension Machine {
    /// Creates a temporary file for a snapshot in transit.
    func createSpoolFile() throws(DiskError) -> any DiskFile {
        spoolCount += 1
        return try disk.open(Self.spoolDirectory + "/\(spoolCount).db", .create)
    }

    /// Closes and removes a temporary file. If that fails, the next start removes it.
    func discard(_ file: any DiskFile) {
        file.close()
        _ = try? disk.remove(file.path)
    }
}
