import DiskIO
import Keyspace
import LMDBStore
import Logging
import Member
import Raft
import Server
import Storage

/// The copy of a data directory that `snapshot salvage` reads.
struct SalvageSource {
    private let directory: DataDirectory
    private let call: Command.Call
    private let predatesAuth: Bool
    /// Upstream etcd's database, if the directory has not been converted.
    private let bolt: String?
    private let mapSize: Int

    init(_ directory: DataDirectory, _ call: Command.Call) throws(Fatal) {
        let (disk, member) = (call.disk, directory.member)
        let isEtcd = try onDisk { () throws(DiskError) -> Bool in
            // etcd-member has a file in place of this directory.
            try disk.status(member + "/snap")?.isDirectory == true
        }
        let database = member + "/snap/db"
        let (status, ownSize) = try onDisk { () throws(DiskError) in
            (try disk.status(database), try StoreFolder(member + "/store", on: disk).size())
        }
        // Whatever the member's quota was, the WAL may hold as much data again. Rows can also take
        // twice the room in LMDB that they take in bbolt.
        let size = Int(clamping: 4 * (status?.size ?? 0) + 2 * ownSize)
        self.directory = directory
        self.call = call
        predatesAuth = try directory.predatesAuth()
        bolt = isEtcd && status != nil ? database : nil
        mapSize = max(Quota.mapSize(configured: 0), size)
    }

    /// Applies the whole WAL to the database. Both must be intact.
    func replay() throws(Fatal) -> SurvivorReplay {
        try replay(verified(store(in: directory.member)), log: directory.log)
    }

    /// Uses an intact database with what is left of the WAL, or else an intact WAL that has the
    /// cluster's whole history. Pages and rows are checked as in a restore.
    func replayAroundDamage() throws(Fatal) -> SurvivorReplay {
        let damage: Fatal
        do throws(Fatal) {
            let rows = try database()
            let log = try starting { () throws(StartError) -> String in
                try SurvivorReplay.rebuildLog(
                    directory.log,
                    in: directory.snapshots + "/wal",
                    for: rows,
                    on: call.disk
                )
            }
            return try replay(rows, log: log)
        } catch {
            guard error.code == .corruption else { throw error }
            damage = error
        }
        do throws(Fatal) {
            return try replay(store(in: directory.snapshots + "/empty"), log: directory.log)
        } catch {
            throw error.code == .corruption ? damage : error
        }
    }

    /// Like `replayAroundDamage`. If that fails, it leaves out what is damaged.
    func replayDroppingDamage() throws(Fatal) -> (SurvivorReplay, DroppedData?) {
        do throws(Fatal) {
            return (try replayAroundDamage(), nil)
        } catch {
            guard error.code == .corruption, bolt == nil else { throw error }
            let (salvage, rows) = try loadRemains(after: error)
            return try replay(salvage, rows)
        }
    }

    private func loadRemains(after damage: Fatal) throws(Fatal) -> (LossySalvage, StoreDirectories)
    {
        let rows = store(in: directory.snapshots + "/remains")
        var salvage = LossySalvage(into: try starting { () throws(StartError) in try rows.open() })
        do throws(BackendError) {
            try StoreFolder(directory.member + "/store", on: call.disk).readAroundDamage {
                bucket,
                row throws(BackendError) in try salvage.add(row, of: bucket)
            }
            try salvage.finishLoad()
        } catch {
            guard error.kind == .corrupted else { throw .backend(error) }
            let what = "\(damage.what); cannot leave that out, because \(error.detail)"
            throw Fatal(.corruption, what, remedy: Self.remedy)
        }
        return (salvage, rows)
    }

    private func replay(_ salvage: LossySalvage, _ rows: StoreDirectories) throws(Fatal)
        -> (SurvivorReplay, DroppedData)
    {
        var requests = 0
        let log = try starting { () throws(StartError) -> String in
            let path = directory.snapshots + "/remains/wal"
            return try SurvivorReplay.rebuildLog(directory.log, in: path, for: rows, on: call.disk)
            {
                let kept = $0.prefix(while: salvage.canReplay)
                requests = $0.dropFirst(kept.count).count { !$0.data.isEmpty }
                return Array(kept)
            }
        }
        let replayed = try replay(rows, log: log)
        let loss = try inBackend { () throws(BackendError) in
            defer { replayed.backend.close() }
            return try salvage.dropLost(from: replayed.backend, at: replayed.keyspace.revision)
        }
        return (try replay(rows, log: log), DroppedData(loss: loss, requests: requests))
    }

    /// Reads every record, since a replay cannot report damage.
    private func verified(_ store: StoreDirectories) throws(Fatal) -> StoreDirectories {
        try starting { () throws(StartError) in
            let backend = try store.open()
            defer { backend.close() }
            do throws(BackendError) {
                try backend.openView().verify()
            } catch {
                throw .backend(error)
            }
        }
        return store
    }

    /// The member's database. That of upstream etcd is first loaded into a temporary one.
    private func database() throws(Fatal) -> StoreDirectories {
        guard let bolt else { return try verified(store(in: directory.member)) }
        let loaded = store(in: directory.snapshots + "/loaded")
        let file = try call.open(bolt)
        defer { file.close() }
        let backend = try starting { () throws(StartError) -> any Backend in try loaded.open() }
        defer { backend.close() }
        _ = try SnapshotCommands.damaged { () throws(SnapshotError) in
            try SnapshotFile.load(file, into: backend)
        }
        return loaded
    }

    private func store(in parent: String) -> StoreDirectories {
        let mapSize = self.mapSize
        return StoreDirectories(in: parent, on: call.disk) { path throws(BackendError) in
            try LMDBBackend(directory: path, mapSize: mapSize)
        }
    }

    private func replay(_ store: StoreDirectories, log: String) throws(Fatal) -> SurvivorReplay {
        let logger = Logger(label: "etcd-member") { _ in
            LineLogHandler(level: .warning, asJSON: false)
        }
        return try starting { () throws(StartError) -> SurvivorReplay in
            try SurvivorReplay(
                store,
                on: call.disk,
                log: log,
                predatesAuth: predatesAuth,
                logger: logger
            )
        }
    }

    private func starting<Value>(_ body: () throws(StartError) -> Value) throws(Fatal) -> Value {
        do {
            return try body()
        } catch {
            let cause = Fatal.start(error)
            guard cause.code == .corruption else { throw cause }
            throw Fatal(
                cause.code,
                cause.what,
                remedy: Self.remedy + ", or else see --drop-damaged"
            )
        }
    }

    /// The remedy of a failed start assumes a cluster that still runs.
    private static let remedy = "use another member's directory, or a backup"
}
