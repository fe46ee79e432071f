package import ArgumentParser

/// A cluster's backups. Each method prints its own result.
///
/// `moment` is the result of `pointArgument`. All methods except `verify` also accept `now`.
package protocol BackupSource: Backend {
    associatedtype Creator: BackupCreator
    associatedtype Lister: BackupLister
    associatedtype Verifier: BackupVerifier

    /// The hidden subcommands that the operator runs as jobs.
    static var jobs: [any ParsableCommand.Type] { get }

    /// The first argument.
    var cluster: String { get }

    func describe(_ backup: String) throws
    func describe(file path: String) async throws
    func delete(_ backup: String, undo: Bool) throws
    func show(_ key: String, at moment: String) async throws
    func compare(_ from: String, _ to: String, prefix: String, asJSON: Bool) async throws
    func log(_ query: KeyLogQuery) throws

    /// Serves the data until the program is interrupted.
    ///
    /// - Parameter isAttached: Prints a `ServedSnapshot` as JSON, and ends with standard input.
    func serve(_ moment: String, isAttached: Bool) async throws

    /// - Parameter withBump: Writes `RevisionBump.header` first.
    func exportToStandardOutput(_ moment: String, withBump: Bool) async throws -> RevisionBump

    /// The temporary file or directory of an export to `path`.
    func workPath(of path: String) -> String

    /// Prints nothing, and returns the name of the exported backup or point in time.
    func export(_ moment: String, to path: String) async throws
        -> (name: String, bump: RevisionBump)
}

package protocol BackupCreator: Backend {
    func create(takingOver: Bool) async throws
}

package protocol BackupLister: Backend {
    func list(includingDeleted: Bool, _ output: OutputOptions) throws
}

package protocol BackupVerifier: Backend {
    /// The first argument.
    var cluster: String { get }

    func verify(file path: String, withDrill: Bool) async throws
    func verify(_ moment: String, withDrill: Bool) async throws
}

package struct BackupCommand<Source: BackupSource>: ParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "backup",
            "Create, inspect, verify and delete backups.",
            """
            spec.backup sets a cluster's backup store, schedule and retention. To restore a \
            backup, use `etcd-operator restore`.

            [local]
            These commands do not need a running operator. All except `create` also work without \
            the state directory: pass the cluster's spec file with --filename.

            [kubectl]
            All but a plain `create` run in the cluster's work Pod, and require permission to \
            create pods/exec.

            EXAMPLES
              # Take a backup now, then list all backups
              etcd-operator backup create quickstart
              etcd-operator backup list quickstart

              # Save the latest backup as an etcd snapshot file
              etcd-operator backup export quickstart latest quickstart.db
            """,
            subcommands: [
                BackupCreate<Source.Creator>.self, BackupList<Source.Lister>.self,
                BackupDescribe<Source>.self, BackupVerify<Source.Verifier>.self,
                BackupExport<Source>.self, BackupCat<Source>.self, BackupDiff<Source>.self,
                BackupLog<Source>.self, BackupServe<Source>.self, BackupDelete<Source>.self,
            ] + Source.jobs
        )
    }

    package init() {}
}

struct BackupCreate<Source: BackupCreator>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "create",
            "Take a full backup now.",
            """
            Takes a snapshot from a follower, compares its hash with another member's, and writes \
            it to the backup store. The backup counts only after it has been read back and \
            verified. Older backups are then pruned according to spec.backup.retention. If \
            another backup is in progress, waits for it first.

            [kubectl]
            Creates an EtcdBackup and waits until the backup is taken. A timeout does not cancel it.

            EXAMPLES
              # Take a backup
              etcd-operator backup create quickstart

            [local]
              # Take a backup and print its name
              etcd-operator backup create quickstart -o json | jq -r .name
            """
        )
    }

    @OptionGroup var source: Source

    @Flag(
        help: """
            Declare that this cluster has the right data. It takes over a backup location that \
            another operator last wrote to, or that was emptied, and replaces the other clusters \
            with its name there. Their standbys switch to it. A stopped cluster takes over \
            without a backup.
            """
    )
    var takeOver = false

    func run() async throws { try await source.create(takingOver: takeOver) }
}

struct BackupList<Source: BackupLister>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "list",
            "List a cluster's backups, oldest first.",
            """
            Lists the full backups in the cluster's backup stores. Gaps and unreadable segments \
            in the delta log are reported on standard error. So is the origin of each timeline, \
            once a restore, a recovery or a promotion has begun one.

            EXAMPLES
              # List backups
              etcd-operator backup list quickstart

            [local]
              # List backups when only the spec file and the backup store are left
              etcd-operator backup list quickstart -f quickstart.yaml

              # Include deleted backups, as JSON
              etcd-operator backup list quickstart --deleted -o json
            """,
            aliases: ["ls"]
        )
    }

    @OptionGroup var source: Source

    @Flag(help: "Include deleted backups that can still be recovered.")
    var deleted = false

    @OptionGroup var output: OutputOptions

    func run() async throws { try source.list(includingDeleted: deleted, output) }
}

struct BackupDescribe<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "describe",
            "Show the details of a backup.",
            """
            Shows the backup's revision, hash, size, source member and encryption key ID, and the \
            cluster's spec at the time of the backup.

            [local]
            A snapshot file or a stopped etcd's data directory can stand for the cluster and the \
            backup, as in `backup describe snapshot.db`.

            EXAMPLES
              # Describe the latest backup
              etcd-operator backup describe quickstart latest
            """
        )
    }

    @OptionGroup var source: Source

    @Argument(help: "A backup name from `backup list`, or latest.")
    var backup: String?

    func run() async throws {
        if let backup { return try source.describe(backup) }
        let path = try SnapshotArgument.file(source.cluster, on: Source.kind, orMissing: "backup")
        try await source.describe(file: path)
    }
}

struct BackupVerify<Source: BackupVerifier>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "verify",
            "Verify that a backup or point in time can be restored.",
            """
            Reads and checks the full backup and any delta log segments that a restore would need. \
            A damaged backup or segment is no longer counted as usable until it passes \
            verification again. Verifying latest fails if the delta log has a gap after the newest \
            full backup.

            With --restore, also runs a restore drill: restores the data into a temporary member \
            that serves no clients, compares its HashKV and key count, tests a write, and reports \
            the time taken. The cluster is not changed. Set spec.backup.verify.schedule to run \
            drills on a schedule.

            [local]
            A snapshot file or a stopped etcd's data directory can stand for the cluster and the \
            point in time, as in `backup verify snapshot.db`.

            EXAMPLES
              # Verify the latest backup
              etcd-operator backup verify quickstart latest

              # Run a restore drill for a point in time
              etcd-operator backup verify quickstart 2026-11-22T10:15:00Z --restore

            [local]
              # Run a restore drill with only the spec file and the backup store
              etcd-operator backup verify quickstart latest --restore -f quickstart.yaml
            """
        )
    }

    @OptionGroup var source: Source
    @Argument(
        help: ArgumentHelp(momentHelp.abstract + " Default: latest.", valueName: "point-in-time"),
        transform: pointArgument
    )
    var moment: String?
    @Flag(help: "Also run a restore drill.") var restore = false

    func run() async throws {
        guard moment == nil, SnapshotArgument.path(in: source.cluster) != nil else {
            return try await source.verify(moment ?? "latest", withDrill: restore)
        }
        let path = try SnapshotArgument.file(source.cluster, on: Source.kind, orMissing: "cluster")
        try await source.verify(file: path, withDrill: restore)
    }
}

struct BackupDelete<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "delete",
            "Delete a backup.",
            """
            Use --undo within 24 hours to recover it. An unusable backup is removed immediately \
            and cannot be recovered. Deleting a backup that is missing from the backup store stops \
            the operator from reporting it.

            The UID of an earlier cluster with this name stands for all of its backups. The status \
            names those that never expire.

            EXAMPLES
              # Delete a backup
              etcd-operator backup delete quickstart full-20261122-101500-1f2e3d4c

              # Recover it
              etcd-operator backup delete quickstart full-20261122-101500-1f2e3d4c --undo
            """
        )
    }

    @OptionGroup var source: Source

    @Argument(help: "A backup name from `backup list`, latest, or an earlier cluster's UID.")
    var backup: String

    @Flag(help: "Recover a backup that was deleted within the last 24 hours.")
    var undo = false

    func validate() throws {
        guard undo, backup == "latest" else { return }
        throw ValidationError(
            "--undo requires a backup name, not latest; see `backup list --deleted`"
        )
    }

    func run() async throws { try source.delete(backup, undo: undo) }
}
