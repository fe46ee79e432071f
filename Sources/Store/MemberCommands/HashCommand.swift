import DiskIO
import EtcdProto
import FoundationEssentials
import Keyspace
import LMDBStore
import Member
import Server

/// `hashkv`: computes the `HashKV` checksum offline, from a data directory or snapshot file.
enum HashCommand {
    static let hashKV = Command(
        name: "hashkv",
        operands: "PATH",
        operandCount: 1...1,
        meaning: "Print the KV hash and key count of a data directory or a snapshot file.",
        flags: [
            Flag("rev", .unsigned, "0", "Highest revision to hash; 0 means the latest."),
            Command.writeOut,
        ],
        examples: [
            "etcd-member hashkv /var/lib/etcd",
            "etcd-member hashkv backup.db --rev 1000 -w json",
        ]
    ) { call throws(Fatal) in
        let view = try StorePath.view(of: call)
        defer { view.close() }
        let revision = Int64(call.flags.value("rev")) ?? 0
        // Leases have no history, so there is no count for an earlier revision.
        let leases = call.format == .json ? [try InspectCommand.leaseCount(in: view)] : []
        // A keyspace cannot report damage.
        if revision != 0 { try inBackend { () throws(BackendError) in try view.verify() } }
        let keyspace: Keyspace
        do throws(KeyspaceError) {
            // Avoid building a key index, which may not fit into memory.
            if revision == 0 {
                let rows = try KeyspaceSummary(of: view)
                let values = rows.hash.row(keys: rows.keyCount).values + leases
                StandardStream.output.write(OutputRow(values: values).text(call.format))
                return .stopped
            }
            keyspace = try Keyspace(backend: ReadOnlyBackend(view))
        } catch {
            throw .keyspace(error)
        }
        do throws(EtcdError) {
            let hash = try keyspace.hashKV(at: revision)
            let keys = try keyspace.count(at: hash.hashedRevision)
            StandardStream.output.write(hash.row(keys: keys).text(call.format))
        } catch {
            throw Fatal(
                .failure,
                error.message,
                remedy:
                    """
                    available revisions are \(max(1, keyspace.compactRevision)) to \
                    \(keyspace.revision)
                    """
            )
        }
        return .stopped
    }
}

/// Resolves an operand that is a data directory, its store directory, or a snapshot file.
enum StorePath {
    /// The directory that holds the database; nil if the operand is a file.
    static func store(of call: Command.Call) throws(Fatal) -> String? {
        let path = call.operand
        do throws(DiskError) {
            if try call.disk.status(path)?.isDirectory == false { return nil }
            for candidate in [path + "/member/store", path + "/store", path]
            where try StoreFolder(candidate, on: call.disk).exists() {
                return candidate
            }
        } catch {
            throw .disk(error)
        }
        throw Fatal(
            .failure,
            "\(path) has no database in member/store",
            remedy: "specify an etcd-member data directory or a snapshot file"
        )
    }

    static func view(of call: Command.Call) throws(Fatal) -> any BackendView {
        if let store = try store(of: call) {
            return try inBackend { () throws(BackendError) in
                try StoreFolder(store, on: call.disk).openView()
            }
        }
        let file = try call.open(call.operand)
        return try SnapshotCommands.view(of: file)
    }
}

extension Keyspace {
    fileprivate func count(at revision: Int64) throws(EtcdError) -> Int64 {
        var everything = RangeRequest()
        (everything.key, everything.rangeEnd) = (Data([0]), Data([0]))
        everything.revision = revision
        everything.countOnly = true
        return try range(everything).count
    }
}

extension KeyspaceHash {
    fileprivate func row(keys: Int64) -> OutputRow {
        OutputRow(values: [
            .init("hash", "hash", field: "Hash", Int64(hash)),
            .init("hash revision", "hashRevision", field: "Hash revision", hashedRevision),
            .init(
                "compact revision",
                "compactRevision",
                field: "Compact revision",
                compactRevision
            ),
            .init("keys", "keys", field: "Keys", keys),
        ])
    }
}
