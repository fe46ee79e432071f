import DiskIO
import Keyspace
import LMDBStore
import Member
import Server

/// `snapshot stage`: loads and updates the staged data of a standby.
enum StageCommand {
    static let stage = Command(
        name: "snapshot stage",
        operands: "DIR [DELTA...]",
        operandCount: 1...Int.max,
        meaning:
            """
            Load a snapshot into DIR, or apply delta log segments from `etcd-operator` to it, and \
            print its revision. With neither, check DIR for damage. `snapshot restore DIR` then \
            moves the data into place without copying it.
            """,
        flags: [
            Flag("load", .text, "", "Snapshot file to load; DIR must not exist."),
            Flag("skip-hash-check", .boolean, "false", "Do not verify that file's checksum."),
            Flag(
                "revision",
                .unsigned,
                "0",
                "Stop at this revision, and keep all history; 0 means the latest."
            ),
            Command.writeOut,
        ],
        examples: [
            "etcd-member snapshot stage staged --load backup.db",
            "etcd-member snapshot stage staged 1.delta 2.delta",
        ]
    ) { call throws(Fatal) in
        let path = call.path(call.operand)
        let segments = try SnapshotAtCommand.paths(of: call)
        let asked = try call.revision("revision")
        let directory: StagedDirectory
        if let snapshot = call.flags.nonEmpty("load") {
            let file = try call.open(snapshot)
            defer { file.close() }
            if !call.flags.isOn("skip-hash-check") { try SnapshotAtCommand.refuseDamaged(file) }
            directory = try StagedDirectory(path, loading: file, on: call.disk)
        } else {
            directory = try StagedDirectory(path, checksPages: segments.isEmpty, on: call.disk)
        }
        defer { directory.close() }
        var store = directory.store
        try inBackend { () throws(BackendError) in
            if segments.isEmpty, !call.flags.isGiven("load") {
                try directory.backend.openView().verify()
            }
            for segment in segments {
                let delta = try DeltaFiles.read(segment, on: call.disk)
                try store.apply(delta, upTo: asked == 0 ? .max : asked)
            }
            if asked == 0, store.needsCompaction { try store.compact() }
        }
        guard asked == 0 || store.revision == asked else {
            throw Fatal(
                .failure,
                "\(path) is at revision \(store.revision), not \(asked)",
                remedy: "load an earlier snapshot, or pass the segments that reach that revision"
            )
        }
        let revision = OutputRow.Value("revision", "revision", field: "Revision", store.revision)
        StandardStream.output.write(OutputRow(values: [revision]).text(call.format))
        return .stopped
    }
}

/// A `StagedStore` on disk, locked against other processes.
struct StagedDirectory {
    private(set) var backend: LMDBBackend
    private(set) var store: StagedStore
    private let lock: any DiskLock

    init(_ path: String, checksPages: Bool, on disk: any Disk) throws(Fatal) {
        let exists = try onDisk { () throws(DiskError) in try StoreFolder(path, on: disk).exists() }
        guard exists else { throw Self.notStaged(path) }
        lock = try onDisk { () throws(DiskError) in try disk.lock(path + ".lock") }
        (backend, store) = try Self.openStaged(path, checksPages: checksPages, on: disk)
    }

    private static func openStaged(_ path: String, checksPages: Bool, on disk: any Disk)
        throws(Fatal) -> (LMDBBackend, StagedStore)
    {
        let size = try onDisk { () throws(DiskError) in try StoreFolder(path, on: disk).size() }
        let opened = try open(path, size: size, checksPages: checksPages)
        let found = try inBackend { () throws(BackendError) in try StagedStore(opened) }
        guard let found else { throw notStaged(path) }
        return (opened, found)
    }

    private static func notStaged(_ path: String) -> Fatal {
        Fatal(
            .corruption,
            "\(path) holds no staged data",
            remedy: "load a snapshot into a new directory with `snapshot stage --load`"
        )
    }

    /// A backend finds its files by their path, so it is opened again.
    mutating func move(from path: String, to target: String, on disk: any Disk) throws(Fatal) {
        backend.close()
        try onDisk { () throws(DiskError) in
            try disk.rename(path, to: target)
            try disk.syncDirectory(Restore.parent(of: path))
        }
        (backend, store) = try Self.openStaged(target, checksPages: false, on: disk)
    }

    init(_ path: String, loading file: any DiskFile, on disk: any Disk) throws(Fatal) {
        let size = try onDisk { () throws(DiskError) in
            guard try disk.status(path) == nil else {
                throw DiskError(.alreadyExists, "create", path, reason: "it already exists")
            }
            try disk.createDirectory(path)
            return try file.size()
        }
        lock = try onDisk { () throws(DiskError) in try disk.lock(path + ".lock") }
        let opened = try Self.open(path, size: size, checksPages: false)
        try inBackend { () throws(BackendError) in try opened.suspendSyncs() }
        let summary = try SnapshotCommands.damaged { () throws(SnapshotError) in
            try SnapshotFile.load(file, into: opened)
        }
        // The mark is written last, so that it is never durable without the rows.
        store = try inBackend { () throws(BackendError) in
            try opened.resumeSyncs()
            return try StagedStore(opened, loaded: summary)
        }
        try onDisk { () throws(DiskError) in try disk.syncDirectory(path) }
        backend = opened
    }

    private static func open(
        _ path: String,
        size: Int64,
        checksPages: Bool
    ) throws(Fatal) -> LMDBBackend {
        let mapSize = max(Quota.mapSize(configured: 0), Int(clamping: size) * 2)
        return try inBackend { () throws(BackendError) in
            try LMDBBackend(directory: path, mapSize: mapSize, checksPages: checksPages)
        }
    }

    func close() {
        backend.close()
        lock.release()
    }
}
