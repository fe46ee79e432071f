package import ArgumentParser
import Synchronization

package struct KeyLogQuery: ParsableArguments {
    package init() {}

    @Argument(help: "The key, or with --prefix the start of the keys.")
    package var key: String

    @Flag(help: "List the changes of all keys that start with <key>.")
    package var prefix = false

    @OptionGroup package var age: SinceOption

    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format = DiffFormat.text

    package var asJSON: Bool { format == .json }

    package func validate() throws {
        guard key.isEmpty, !prefix else { return }
        throw ValidationError("<key> must not be empty; add --prefix for the changes of all keys")
    }
}

struct BackupLog<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "log",
            "List the changes of a key or prefix, oldest first.",
            """
            Reads the delta log, which requires spec.backup.continuous. It reaches back beyond \
            compactions, restores and recoveries, as far as backups are retained. A change's time \
            is when the log saw it, shortly after the write. To see the data before a change, \
            use the revision before it.

            The table shortens values. JSON has one object per line, with the key and the whole \
            value in base64.

            EXAMPLES
              # Show the history of a key
              etcd-operator backup log quickstart settings

              # Find when keys under a prefix were deleted in the last two hours
              etcd-operator backup log quickstart --prefix /app/ --since 2h | grep delete
            """
        )
    }

    @OptionGroup var source: Source
    @OptionGroup var query: KeyLogQuery

    func run() async throws { try source.log(query) }
}

struct BackupServe<Source: BackupSource>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        Source.kind.command(
            "serve",
            "Serve a backup or point in time as a temporary etcd.",
            """
            Prints the variables with which etcdctl connects, and runs until Ctrl-C, which removes \
            the data. The member listens on loopback, and requires a certificate that only you \
            can read. Authentication is off, and the leases in the data do not expire. Writes \
            change only this copy.

            [local]
            It needs room in $TMPDIR for two copies of the database. A snapshot file or a stopped \
            etcd's data directory can stand for the cluster and the point in time, as in \
            `backup serve snapshot.db`.

            [kubectl]
            The member runs in the work Pod, whose volume needs room for two copies of the \
            database. This requires permission to create pods/portforward.

            EXAMPLES
              # Serve a point in time
              etcd-operator backup serve quickstart 2026-11-22T10:15:00Z > past.env

              # Read it from another terminal
              (. ./past.env && etcdctl get --prefix /app/)
            """
        )
    }

    @OptionGroup var source: Source
    @Argument(help: momentOrNowHelp("point-in-time")) var moment: String?
    @Flag(help: .private) var attached = false

    func run() async throws {
        let point: String =
            if let moment {
                try SnapshotArgument.pointOrPath(moment, on: Source.kind)
            } else {
                try SnapshotArgument.file(
                    source.cluster,
                    on: Source.kind,
                    orMissing: "point-in-time"
                )
            }
        try await source.serve(point, isAttached: attached)
    }
}

/// How to reach the member of `backup serve`.
package struct ServedSnapshot: Codable {
    package var url: String
    package let revision: Int64
    /// The CA, and the client's certificate with its key: as paths, or between Pod and plugin as
    /// PEM.
    package var authority: String
    package var identity: String

    package init(url: String, revision: Int64, authority: String, identity: String) {
        (self.url, self.revision) = (url, revision)
        (self.authority, self.identity) = (authority, identity)
    }

    /// Prints etcdctl's variables. From now on, an interruption is the normal end.
    package func announce() {
        interruptionCode.store(0, ordering: .relaxed)
        let values = [
            ("ENDPOINTS", url), ("CACERT", authority), ("CERT", identity), ("KEY", identity),
        ]
        let lines = values.map { "export ETCDCTL_\($0)='\($1.replacing("'", with: #"'\''"#))'\n" }
        Terminal.standardOutput.write(lines.joined())
        Terminal.standardError.write("serving revision \(revision) at \(url); stop with Ctrl-C\n")
    }
}
