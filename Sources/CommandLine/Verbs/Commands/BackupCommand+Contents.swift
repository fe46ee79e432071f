import ArgumentParser
import DiskIO
import Libc

struct BackupExport<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "export",
            "Export a backup or point in time as an etcd snapshot file.",
            """
            The file has the format that `etcdctl snapshot save` writes, and is not encrypted.

            Afterwards, prints to standard error the etcdutl command that restores it with a \
            revision above any that clients have seen. For a cluster, add each member's \
            --name and --initial-* flags, and use the same --bump-revision on all of them.

            EXAMPLES
              # Export the latest backup, for a restore with etcd's own tools
              etcd-operator backup export quickstart latest quickstart.db

              # Export a point in time
              etcd-operator backup export quickstart 2026-11-22T10:15:00Z before.db

              # Export a revision of an earlier timeline from `backup list`
              etcd-operator backup export quickstart 1f2e3d4c5b6a7988-1@1200 before.db

              # Take a snapshot of the running cluster
              etcd-operator backup export quickstart now now.db

              # Compress it on the way
              etcd-operator backup export quickstart now - | gzip > now.db.gz
            """
        )
    }

    @OptionGroup var source: Source
    @Argument(help: momentOrNowHelp("point-in-time"), transform: pointArgument)
    var moment: String

    @Argument(
        help: "The file to write, which must not exist, or - for standard output.",
        completion: .file()
    )
    var file: String

    /// For the kubectl plugin, which prints the etcdutl command itself.
    @Flag(help: .private) var withBump = false

    func validate() throws {
        guard withBump, Source.kind != .local || file != "-" else { return }
        throw ValidationError("\(RevisionBump.flag) is only for the kubectl plugin's own use")
    }

    func run() async throws {
        if file == "-" || file == "/dev/stdout" {
            guard isatty(1) == 0 else {
                throw CommandFailure(
                    .usage,
                    "cannot write a binary snapshot to a terminal",
                    remedy: "redirect standard output, or specify a file"
                )
            }
            let bump = try await source.exportToStandardOutput(moment, withBump: withBump)
            if !withBump { Terminal.standardError.write(bump.advice(for: "FILE")) }
            return
        }
        let path = absolutePath(file)
        let folder = Path.parent(of: path)
        guard try FileDisk().status(folder) != nil else {
            throw CommandFailure(.failed, "\(folder) does not exist", remedy: "create it first")
        }
        for taken in [path, source.workPath(of: path)] where try FileDisk().status(taken) != nil {
            throw CommandFailure(.failed, "\(taken) already exists", remedy: "choose another file")
        }
        let (name, bump) = try await source.export(moment, to: path)
        Terminal.standardOutput.write("exported \(name) to \(file)\n")
        Terminal.standardError.write(bump.advice(for: file))
    }
}

struct BackupCat<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "cat",
            "Print a key's value from a backup or point in time.",
            """
            Nothing is restored, and the cluster is not changed.

            [local]
            A snapshot file or a stopped etcd's data directory can stand for the cluster and the \
            point in time, as in `backup cat snapshot.db KEY`.

            EXAMPLES
              # Print a value from the latest backup
              etcd-operator backup cat quickstart latest /registry/pods/default/web

              # Print the value that a key had at a point in time
              etcd-operator backup cat quickstart 2026-11-22T10:15:00Z settings

              # Print its value 12 revisions after a backup
              etcd-operator backup cat quickstart full-20261122-101500-1f2e3d4c+12 settings
            """
        )
    }

    @OptionGroup var source: Source
    @Argument(help: momentOrNowHelp("point-in-time")) var moment: String
    @Argument(help: "The key to read.") var key: String?

    func run() async throws {
        let (first, kind) = (source.cluster, Source.kind)
        guard let key else {
            let file = try SnapshotArgument.file(first, on: kind, orMissing: "key")
            return try await source.show(moment, at: file)
        }
        try await source.show(key, at: try SnapshotArgument.pointOrPath(moment, on: kind))
    }
}

struct BackupDiff<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "diff",
            "List the keys that differ between two points in time.",
            """
            Prints one line for each key that was added (+), removed (-) or changed (~).

            [local]
            A snapshot file or a stopped etcd's data directory can stand for either point. Two of \
            them need no cluster, as in `backup diff old.db new.db`.

            EXAMPLES
              # Show what has changed since a point in time
              etcd-operator backup diff quickstart 2026-11-22T10:15:00Z now

              # Compare a backup with the latest one
              etcd-operator backup diff quickstart full-20261122-101500-1f2e3d4c latest

              # Compare two revisions under one prefix, as JSON
              etcd-operator backup diff quickstart 1200 1300 --prefix /app/ -o json
            """
        )
    }

    @OptionGroup var source: Source
    @Argument(help: momentOrNowHelp("from")) var from: String
    @Argument(help: "The later point in time, in any form that <from> accepts.") var to: String?
    @Option(help: "Only compare keys with this prefix.") var prefix = ""

    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format = DiffFormat.text

    func run() async throws {
        let points: [String] =
            if let to {
                try [from, to].map { try SnapshotArgument.pointOrPath($0, on: Source.kind) }
            } else {
                try [source.cluster, from].map {
                    try SnapshotArgument.file($0, on: Source.kind, orMissing: "to")
                }
            }
        try await source.compare(points[0], points[1], prefix: prefix, asJSON: format == .json)
    }
}

enum DiffFormat: String, ExpressibleByArgument, CaseIterable {
    case text, json
}
