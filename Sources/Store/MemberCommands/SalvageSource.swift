import DiskIO
import Keyspace
import LMDBStore
import Logging
import Member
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
        let database = member + (isEtcd ? "/snap/db" : "/store/data.mdb")
        let status = try onDisk { () throws(DiskError) in try disk.status(database) }
        // Whatever the member's quota was, the WAL may hold as much data again. Rows can also take
        // twice the room in LMDB that they take in bbolt.
        let size = Int(clamping: status?.size ?? 0) * (isEtcd ? 4 : 2)
        self.directory = directory
        self.call = call
        predatesAuth = try directory.predatesAuth()
        bolt = isEtcd && status != nil ? database : nil
        mapSize = max(Quota.mapSize(configured: 0), size)
    }

    /// Applies the whole WAL to the database. Both must be intact.
    func replay() throws(Fatal) -> SurvivorReplay {
        try replay(store(in: directory.member), log: directory.log)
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

    /// The member's database. That of upstream etcd is first loaded into a temporary one.
    private func database() throws(Fatal) -> StoreDirectories {
        guard let bolt else { return store(in: directory.member) }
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
            // The remedy of a failed start assumes a cluster that still runs.
            let remedy = "use another member's directory, or a backup"
            throw Fatal(cause.code, cause.what, remedy: remedy)
        }
    }
}
