import DiskIO
import Keyspace
import Member
import NIOCore
import Server
import Storage

/// `snapshot status` and `snapshot restore`, with etcdutl's flags.
enum SnapshotCommands {
    static let status = Command(
        name: "snapshot status",
        operands: "FILE",
        operandCount: 1...1,
        meaning: "Read an entire snapshot file and print its hash, revision, key count and size.",
        flags: [Command.writeOut],
        examples: [
            "etcd-member snapshot status backup.db -w table",
            "etcd-member snapshot status /var/lib/etcd/member/snap/db -w json",
        ]
    ) { call throws(Fatal) in
        let file = try call.open(call.operand)
        defer { file.close() }
        let status = try damaged { () throws(SnapshotError) in
            try SnapshotStatus(of: file, countsKeys: true)
        }
        var values = status.row.values
        // Everything else stays as etcdutl prints it.
        if status.isAuthEnabled, call.format == .json {
            values.append(OutputRow.Value("authentication", "authentication", text: "enabled"))
        }
        StandardStream.output.write(OutputRow(values: values).text(call.format))
        return .stopped
    }

    static let restore = Command(
        name: "snapshot restore",
        operands: "FILE [NAME=DIR...]",
        operandCount: 1...Int.max,
        meaning:
            """
            Restore a snapshot into the data directory of a member of a new cluster. Restore every \
            initial member from the same file with the same cluster flags, then start the members \
            as usual. Each NAME=DIR restores another member on this machine, by copying the \
            database. FILE can also be a directory from `snapshot stage`, which is used up.
            """,
        flags: restoreFlags,
        examples: [
            "etcd-member snapshot restore backup.db --data-dir /var/lib/etcd",
            "etcd-member snapshot restore backup.db --name a --data-dir a.etcd "
                + "--initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380 "
                + "--initial-advertise-peer-urls http://10.0.0.1:2380 "
                + "--bump-revision 1000000000 --mark-compacted",
            "etcd-member snapshot restore backup.db --backend bbolt --data-dir for-real-etcd",
        ]
    ) { call throws(Fatal) in
        try Restore(call).run()
        return .stopped
    }

    private static let restoreFlags: [Flag] = [
        Flag("data-dir", .text, "${name}.etcd", "Data directory to create; it must not exist."),
        Flag("name", .text, "default", "Name of the member."),
        Flag(
            "initial-cluster",
            .text,
            "default=http://localhost:2380",
            "Initial members: name=url,..."
        ),
        Flag(
            "initial-cluster-token",
            .text,
            "etcd-cluster",
            "Token that distinguishes this cluster from others with the same initial members."
        ),
        Flag(
            "initial-advertise-peer-urls",
            .text,
            "http://localhost:2380",
            "Peer URLs to advertise to the rest of the cluster."
        ),
        Flag(
            "skip-hash-check",
            .boolean,
            "false",
            "Skip the checksum check; required for a copied member/snap/db."
        ),
        Flag("bump-revision", .unsigned, "0", "Increase the latest revision by this amount."),
        Flag(
            "mark-compacted",
            .boolean,
            "false",
            "Mark all revisions up to the bumped one as compacted, which cancels old watches."
        ),
        Flag(
            "revoke-leases",
            .boolean,
            "false",
            "Delete all leases and their keys. Requires --bump-revision."
        ),
        Flag(
            "extend-leases",
            .boolean,
            "false",
            "Give every lease the longest TTL, so that its keys stay while you inspect the data."
        ),
        Flag(
            "disable-auth",
            .boolean,
            "false",
            "Disable authentication, like `etcdctl auth disable`. Users and roles are kept."
        ),
        Flag(
            "clear-auth",
            .boolean,
            "false",
            "Delete all users and roles, and disable authentication."
        ),
        Flag("delete-users", .text, "", "Users to delete, separated by commas. Roles are kept."),
        Flag(
            "set-users",
            .text,
            "",
            "JSON file of users to create, confine to a role or delete."
        ),
        Flag(
            "set-root-users",
            .text,
            "",
            "File of name:password lines. Gives each user the root role; enables authentication."
        ),
        Flag(
            "backend",
            .oneOf(Restore.DatabaseFormat.allCases.map(\.rawValue)),
            Restore.DatabaseFormat.lmdb.rawValue,
            "Data directory format: lmdb for etcd-member, bbolt for upstream etcd."
        ),
        Flag("wal-dir", .text, "", "Dedicated directory for the WAL; it must not contain one."),
        Flag(
            "initial-memory-map-size",
            .unsigned,
            "10737418240",
            "Ignored: the file is not memory-mapped.",
            effect: .none
        ),
        Command.writeOut,
    ]

    static func view(of file: any DiskFile) throws(Fatal) -> SnapshotView {
        try damaged { () throws(SnapshotError) in try SnapshotView(of: file) }
    }

    /// Visits every version of every key in the call's file, oldest first.
    static func forEachRecord(in call: Command.Call, _ body: (RecordKey, Record) -> Void)
        throws(Fatal)
    {
        let file = try call.open(call.operand)
        defer { file.close() }
        try SnapshotAtCommand.refuseDamaged(file)
        let rows = try view(of: file)
        var damage: String?
        do throws(BackendError) {
            try rows.scan(.key, from: []) { key, value in
                guard let row = RecordKey(key), let record = Record([UInt8](copying: value)) else {
                    damage = "a row of \(file.path) is damaged"
                    return false
                }
                body(row, record)
                return true
            }
        } catch {
            damage = "\(error)"
        }
        if let damage { throw Fatal(.corruption, damage, remedy: "use another snapshot file") }
    }

    /// Converts a snapshot error into a `Fatal`.
    static func damaged<Result>(
        _ body: () throws(SnapshotError) -> Result
    ) throws(Fatal) -> Result {
        do {
            return try body()
        } catch {
            switch error {
            case .backend(let cause): throw .backend(cause)
            case .file(.disk(let cause)):
                throw Fatal(.diskFailure, "\(cause)", remedy: "check the disk (`dmesg`)")
            default:
                throw Fatal(.corruption, "\(error)", remedy: "use another snapshot file")
            }
        }
    }
}

extension SnapshotStatus {
    var row: OutputRow {
        var values: [OutputRow.Value] = [
            .init("hash", "hash", field: "Hash", Int64(hash), shown: String(hash, radix: 16)),
            .init("revision", "revision", field: "Revision", revision),
            .init("total keys", "totalKey", field: "Keys", Int64(keyCount ?? rowCount)),
            .init("total size", "totalSize", field: "Size", size, shown: ByteText.readable(size)),
        ]
        if !storageVersion.isEmpty {
            values.append(
                .init("storage version", "version", field: "Version", text: storageVersion)
            )
        }
        return OutputRow(values: values)
    }
}
