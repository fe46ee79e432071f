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
        let row = OutputRow(values: [
            OutputRow.Value("authentication", "authentication", text: authState),
            OutputRow.Value("storage version", "storageVersion", text: versionText),
        ])
        StandardStream.output.write(row.text(call.format))
        return .stopped
    }

    /// Empty if the bucket has no such key.
    static func value(
        of wanted: [UInt8],
        in bucket: Bucket,
        _ view: any BackendView
    ) throws(Fatal) -> [UInt8] {
        var found: [UInt8] = []
        do throws(BackendError) {
            try view.scan(bucket, from: wanted) { key, value in
                if [UInt8](copying: key) == wanted { found = [UInt8](copying: value) }
                return false
            }
        } catch {
            throw .backend(error)
        }
        return found
    }
}
