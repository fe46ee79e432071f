import Keyspace
import Server

/// `inspect`: the settings of a database that decide which engine can serve it.
enum InspectCommand {
    static let inspect = Command(
        name: "inspect",
        operands: "PATH",
        operandCount: 1...1,
        meaning: "Print the auth state and storage version of a data directory or snapshot file.",
        flags: [Command.writeOut],
        examples: ["etcd-member inspect backup.db -w json"]
    ) { call throws(Fatal) in
        let view = try StorePath.view(of: call)
        defer { view.close() }
        let auth = try InspectCommand.value(of: AuthStore.enabledKey, in: .auth, view)
        let version = try InspectCommand.value(of: MetaKey.storageVersion, in: .meta, view)
        let authState = auth == [1] ? "enabled" : "disabled"
        let versionText = String(decoding: version, as: UTF8.self)
        var values = [
            OutputRow.Value("authentication", "authentication", text: authState),
            OutputRow.Value("storage version", "storageVersion", text: versionText),
        ]
        if call.format == .json {
            values += try InspectCommand.users(in: view)
            values.append(try InspectCommand.leaseCount(in: view))
        }
        StandardStream.output.write(OutputRow(values: values).text(call.format))
        return .stopped
    }

    /// Loads the auth state and users, but not the roles.
    static func authStore(in view: any BackendView) throws(Fatal) -> AuthStore {
        var rows: [Bucket: AuthStore.Rows] = [:]
        for bucket in [Bucket.auth, .authUsers] {
            try inBackend { () throws(BackendError) in
                try view.scan(bucket, from: []) { key, value in
                    let row = (key: [UInt8](copying: key), value: [UInt8](copying: value))
                    rows[bucket, default: []].append(row)
                    return true
                }
            }
        }
        do throws(KeyspaceError) {
            return try AuthStore(rows: rows)
        } catch {
            throw Fatal(.configuration, "\(error)", remedy: "use another copy of the data")
        }
    }

    /// The users that the operator created for EtcdUsers are recognized by their role names.
    private static func users(in view: any BackendView) throws(Fatal) -> [OutputRow.Value] {
        let auth = try authStore(in: view)
        let names = auth.names(withOwnRole: "etcd-operator.dev/").filter { !$0.contains(",") }
        let all = auth.userNames.filter { !$0.contains(",") }
        return [
            OutputRow.Value("auth revision", "authRevision", Int64(clamping: auth.revision)),
            OutputRow.Value("declared users", "declaredUsers", text: names.joined(separator: ",")),
            OutputRow.Value("users", "users", text: all.joined(separator: ",")),
        ]
    }

    static func leaseCount(in view: any BackendView) throws(Fatal) -> OutputRow.Value {
        var count: Int64 = 0
        try inBackend { () throws(BackendError) in
            try view.scan(.lease, from: []) { _, _ in
                count += 1
                return true
            }
        }
        return OutputRow.Value("leases", "leases", count)
    }

    /// Empty if the bucket has no such key.
    static func value(
        of wanted: [UInt8],
        in bucket: Bucket,
        _ view: any BackendView
    ) throws(Fatal) -> [UInt8] {
        var found: [UInt8] = []
        try inBackend { () throws(BackendError) in
            try view.scan(bucket, from: wanted) { key, value in
                if [UInt8](copying: key) == wanted { found = [UInt8](copying: value) }
                return false
            }
        }
        return found
    }
}
