package import ArgumentParser

package protocol UsageSource: Backend {
    func showUsage(_ options: UsageOptions) async throws
}

package struct UsageCommand<Source: UsageSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "usage",
            "Show which prefixes fill a cluster's database.",
            """
            Lists prefixes by their size, the largest first. LIVE is the size of the current \
            keys and values. HISTORY is that of older versions, which a compaction frees. \
            WRITES counts the puts and deletions of the recent revisions that are not compacted.

            Reads a snapshot of one member, and needs room for it in the temporary directory.

            [local]
            A snapshot file or a stopped etcd's data directory can stand for the cluster, as in \
            `usage snapshot.db`.

            EXAMPLES
              # Find what fills the database
              etcd-operator usage quickstart
              # Look closer at one prefix, in the latest backup
              etcd-operator usage quickstart --prefix /app/ --depth 3 --at latest
            """
        )
    }

    @OptionGroup var source: Source
    @OptionGroup var options: UsageOptions

    package init() {}

    package func run() async throws { try await source.showUsage(options) }
}

package struct UsageOptions: ParsableArguments {
    package init() {}

    @Option(
        help: ArgumentHelp(
            "A backup or point in time, as for `backup cat`. Default: now.",
            valueName: "point"
        ),
        transform: pointArgument
    )
    package var at: String = "now"

    @Option(help: "Count only keys with this prefix.")
    package var prefix = ""

    @Option(
        help: """
            How many parts between slashes make a prefix. Default: 2, and for Kubernetes' keys \
            the resource and the namespace.
            """
    )
    var depth: UInt16?

    @Option(help: "How many of the last revisions count as recent.")
    var recent: UInt32 = 10_000

    @Option(help: "How many prefixes to list; 0 lists all.")
    package var limit: UInt32 = 20

    @Option(name: .shortAndLong, help: "Output format.")
    package var output = OutputFormat.table

    /// The flags of `etcd-member snapshot usage`.
    package var counting: [String] {
        ["--prefix=\(prefix)", "--recent=\(recent)"] + (depth.map { ["--depth=\($0)"] } ?? [])
    }
}
