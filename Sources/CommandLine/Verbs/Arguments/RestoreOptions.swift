import Adapters
package import ArgumentParser
package import ClusterAPI
package import Controller
import Encoding
import Libc

package struct RestoreOptions: ParsableArguments {
    package init() {}

    @Option(
        help: ArgumentHelp(momentHelp.abstract + " Default: latest, the newest saved state."),
        transform: pointArgument
    )
    package var to: String = "latest"

    @Option(
        help: """
            Restore to this time, such as 2026-11-22T10:15Z, or to this long ago, such as 5m. \
            Requires spec.backup.continuous at that time.
            """,
        transform: timeArgument
    )
    package var time: Timestamp?

    @Option(help: "Restore to this revision. Requires spec.backup.continuous at that revision.")
    package var revision: Int64?

    @Option(
        help: """
            Restore from a snapshot file (plain, gzip, zlib, zstd or zip), from an encrypted \
            backup, from standard input (-), or on one machine from the data directory of a \
            stopped etcd or member.
            """,
        completion: .file()
    )
    package var fromFile: String?

    /// From the plugin, whose file is encrypted; see `StoredNames`.
    @Option(help: .private) package var storedName: [String] = []

    @Option(help: "Restore from the snapshot file at this URL. Use - to read the URL from stdin.")
    package var fromUrl: String?

    @Option(
        help: """
            Restore only the keys with this prefix, without downtime and after a backup. Requires \
            --time, --revision, --from-file, or --to with an earlier point than latest. Can be \
            repeated.
            """
    )
    var onlyPrefix: [String] = []

    package var prefixes: [String] { onlyPrefix }

    @Flag(
        help: """
            Only bring back keys that are absent now, without downtime, and change no other. \
            Takes the same sources as --only-prefix, which can limit it.
            """
    )
    package var missingOnly = false

    /// Whether it writes keys to the running cluster, and edits no spec.
    package var restoresKeys: Bool { missingOnly || !prefixes.isEmpty }

    private var keysOption: String { missingOnly ? "--missing-only" : "--only-prefix" }

    @Flag(
        help: """
            With --only-prefix, then revoke the leases whose keys all have a prefix. That \
            deletes those keys, and their holders lose their locks.
            """
    )
    package var revokeLeases = false

    @Flag(help: "Restore the data that the last restore replaced.")
    package var undo = false

    @Flag(
        help: """
            Allow a point-in-time restore even if the store lacks a change of users or roles. The \
            last ones that were saved are restored.
            """
    )
    package var allowOldUsers = false

    @Flag(help: "Restore the newest saved state without a question or a warning.")
    package var force = false

    @Option(help: "A unique ID for this restore. Default: generated from the current time.")
    package var id: String?

    @Flag(help: "Show what the restore would do, without changing anything.")
    package var plan = false

    package func validate() throws {
        guard to != "now" else {
            throw ValidationError("--to now would change no key; the newest saved state is latest")
        }
        if time != nil || revision != nil {
            guard time == nil || revision == nil, fromFile == nil, fromUrl == nil, !undo else {
                throw ValidationError(
                    "--time and --revision cannot be used with each other, or with --from-file, "
                        + "--from-url or --undo"
                )
            }
            let named = PointInTime(to).wanted
            guard goal.distance == nil, named.time == nil, named.revision == nil else {
                throw ValidationError(
                    "--to \(to) already selects a revision; omit --time and --revision"
                )
            }
        }
        if restoresKeys { try validateKeys() }
        if revokeLeases, prefixes.isEmpty {
            throw ValidationError(
                "--revoke-leases requires --only-prefix; other restores follow spec.healing.leases"
            )
        }
        guard fromFile != "" else { throw ValidationError("--from-file must not be empty") }
        let sources = [fromFile != nil, fromUrl != nil, undo, to != "latest"].count { $0 }
        guard sources > 1 else { return }
        throw ValidationError("--to, --from-file, --from-url and --undo are mutually exclusive")
    }

    private func validateKeys() throws {
        // An unset shell variable must not select all keys.
        guard !prefixes.contains("") else {
            throw ValidationError("--only-prefix must not be empty; omit it to restore all keys")
        }
        guard fromUrl == nil, !undo, id == nil, !force else {
            throw ValidationError(
                "\(keysOption) cannot be used with --from-url, --undo, --id or --force"
            )
        }
        guard !missingOnly || !revokeLeases else {
            throw ValidationError(
                "--missing-only deletes no key, so it cannot be used with --revoke-leases"
            )
        }
        // With spec.backup.continuous, latest is only moments old and includes the damage to be
        // undone.
        guard time != nil || revision != nil || to != "latest" || fromFile != nil else {
            throw ValidationError(
                "\(keysOption) requires --time, --revision, --from-file, or --to with a backup name"
            )
        }
    }

    /// Call for a cluster with continuous backup, whose newest state probably includes the mistake
    /// to be undone. Asks a person at a terminal, and only warns a script.
    package func confirmUnlessPointIsNamed(isPreview: Bool) throws {
        guard to == "latest", time == nil, revision == nil, fromFile == nil, fromUrl == nil, !undo,
            !force
        else { return }
        Terminal.standardError.write(
            "warning: with continuous backup, the newest saved state includes recent changes; "
                + "to undo one, name an earlier point with --time, --revision or --to\n"
        )
        guard !isPreview, isatty(0) == 1, isatty(2) == 1 else { return }
        Terminal.standardError.write("Stop the cluster and restore the newest state? [y/N] ")
        let answer = (readLine() ?? "").lowercased().filter { !$0.isWhitespace }
        guard answer == "y" || answer == "yes" else {
            throw CommandFailure(.unsafe, "the restore was not confirmed; nothing changed")
        }
    }

    /// The URL of --from-url; nil without that option. Call it once, since it may read a line.
    package func readURL() throws -> String? {
        guard let fromUrl else { return nil }
        let text: String = fromUrl == "-" ? (readLine() ?? "") : fromUrl
        if let url = ClusterSpec.Restore.parseURL(text) { return url }
        throw CommandFailure(
            .usage,
            "--from-url: expected one http:// or https:// URL of at most 2000 characters"
        )
    }

    /// The argument that names a URL for --plan, which downloads nothing and needs no secret.
    package static func planArgument(forURL url: String) -> String {
        "--from-url=\(url.withoutURLSecrets)"
    }

    /// The restore point selected by --to, --time and --revision.
    package var goal: PointInTime {
        var goal = PointInTime(to)
        if let time { goal.wanted.time = time }
        if let revision { goal.wanted.revision = revision }
        if allowOldUsers { goal.wanted.allowsOldUsers = true }
        return goal
    }

    /// Throws if an option that concerns the spec edit is given, and no spec is edited.
    package func checkEditsSpec(if isGiven: Bool, _ option: String) throws {
        guard isGiven, restoresKeys else { return }
        throw ValidationError(
            "\(keysOption) cannot be used with \(option); use --plan to preview it"
        )
    }

    package func newID() -> String {
        let digits = Timestamp(seconds: wallNow().seconds).description.filter(\.isNumber)
        return id ?? "\(undo ? "undo" : "restore")-\(digits)"
    }
}

extension ClusterSpec.Restore {
    /// The value of `spec.restore`.
    package var tree: FieldTree {
        var cluster = EtcdCluster(metadata: Metadata(name: ""))
        cluster.spec.restore = self
        return cluster.tree["spec"]?["restore"] ?? FieldTree(.null)
    }
}
