import DiskIO
import Keyspace
import Member
import Raft

/// Where an incoming snapshot goes. Its methods wait for the disk, and run one at a time.
protocol SnapshotSink: Sendable {
    func write(_ bytes: [UInt8]) throws
    /// When this returns, the keyspace is prepared and durable.
    func finish(as expected: Snapshot) throws
    /// Frees everything but what is in the directory of the prepared keyspace.
    func close()
}

/// A bbolt file, which can be loaded only once it is complete.
final class SpooledSnapshot: SnapshotSink, @unchecked Sendable {  // one thread at a time
    private let spool: SnapshotSpool
    private let store: StoreDirectories
    private let file: any DiskFile
    private var offset: Int64 = 0

    init(in spool: SnapshotSpool, for store: StoreDirectories) throws(DiskError) {
        self.spool = spool
        self.store = store
        file = try spool.create()
    }

    func write(_ bytes: [UInt8]) throws {
        try file.write(bytes, at: offset)
        offset += Int64(bytes.count)
    }

    func finish(as expected: Snapshot) throws {
        try store.prepare(file, as: expected)
    }

    func close() { spool.discard(file) }
}

/// A `SnapshotStream`, which is loaded as it arrives.
final class StreamedSnapshot: SnapshotSink, @unchecked Sendable {  // one thread at a time
    static let path = "/raft/rows"
    /// Sent in every request by a member that serves `path`.
    static let supportHeader = "X-Etcd-Member-Rows"
    /// The bytes that the rows take in the sender's database.
    static let sizeHeader = "X-Etcd-Member-Database-Size"

    private let store: StoreDirectories
    private var backend: (any Backend)?
    private var loader: SnapshotStream.Loader?

    init(for store: StoreDirectories) {
        self.store = store
    }

    func write(_ bytes: [UInt8]) throws {
        if loader == nil {
            let opened = try store.prepare()
            backend = opened
            loader = try SnapshotStream.Loader(into: opened)
        }
        try loader?.add(bytes)
    }

    func finish(as expected: Snapshot) throws {
        defer { close() }
        guard loader != nil else { throw SnapshotError.stream("it is empty") }
        try loader?.finish(as: expected)
    }

    func close() { backend?.close() }
}
