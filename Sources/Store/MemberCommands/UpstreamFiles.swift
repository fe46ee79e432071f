import DiskIO
import Encoding
import EtcdProto
import FoundationEssentials
import Keyspace
import Member
import Raft
import Server
import SwiftProtobuf

/// Writes upstream etcd's equivalent of the LMDB store, as `etcdutl snapshot restore` does. The WAL
/// is the same for both.
///
///     member/snap/db                                        the keyspace, in bbolt
///     member/snap/0000000000000001-0000000000000003.snap    Raft's snapshot: term, index
///
/// etcd starts from the newest `.snap` for which the WAL has a marker. It holds the Raft
/// configuration, and the members as a v2 store, where etcd 3.4 and 3.5 look for them. The file is
/// a `snappb.Snapshot`: a checksum and an encoded `raftpb.Snapshot`.
struct UpstreamFiles {
    let disk: any Disk
    /// The `member` directory.
    let directory: String

    private var snapshots: String { directory + "/snap" }

    /// Durably writes both files from a backend that was restored for this cluster.
    func write(_ backend: any Backend, of cluster: InitialCluster) throws(Fatal) {
        let view = try inBackend { () throws(BackendError) in try backend.openView() }
        defer { view.close() }
        let database = try onDisk { () throws(DiskError) in
            try disk.createDirectory(snapshots)
            return try disk.open(snapshots + "/db", .create)
        }
        defer { database.close() }
        let summary: SnapshotSummary
        do {
            summary = try SnapshotFile.write(view, to: database)
        } catch {
            throw Fatal(.failure, "\(error)", remedy: "use another snapshot file")
        }
        let snapshot = summary.snapshot(data: Membership(members: cluster.members).v2Store)
        try onDisk { () throws(DiskError) in
            try database.sync()
            let numbers = [snapshot.term.rawValue, snapshot.index.rawValue]
            let name = numbers.map { paddedHexadecimal($0) }.joined(separator: "-")
            try disk.replace("\(snapshots)/\(name).snap", with: Self.file(snapshot))
        }
    }

    private static func file(_ snapshot: Snapshot) -> [UInt8] {
        let data = snapshot.encoded()
        var checksum = CRC32C()
        checksum.update(data)
        let file = SnappbSnapshot.with {
            $0.crc = checksum.value
            $0.data = Data(data)
        }
        do {
            return try file.serializedBytes()
        } catch {
            fatalError("cannot encode the snapshot metadata file: \(error)")
        }
    }
}
