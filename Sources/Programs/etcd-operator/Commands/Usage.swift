import ArgumentParser
import BackupJobs
import ClusterAPI
import DiskIO
import FoundationEssentials
import StateFiles

/// What `usage` counts, in both command lines.
struct UsageOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("A backup or point in time, as for `backup cat`.", valueName: "point")
    )
    var at = "now"

    @Option(help: "Count only keys with this prefix.")
    var prefix = ""

    @Option(help: "How many parts between slashes make a prefix.")
    var depth: UInt16 = 2

    @Option(help: "How many of the last revisions count as recent.")
    var recent: UInt32 = 10_000

    @Option(help: "How many prefixes to list; 0 lists all.")
    var limit: UInt32 = 20

    @Option(name: .shortAndLong, help: "Output format.")
    var output = OutputFormat.table

    /// The flags of `etcd-member snapshot usage`.
    var counting: [String] { ["--prefix=\(prefix)", "--depth=\(depth)", "--recent=\(recent)"] }

    /// For the same command in a work Pod. The parser refuses an empty value after `=`.
    var forwarded: [String] {
        counting.filter { $0 != "--prefix=" }
            + ["--at=\(at)", "--limit=\(limit)", "--output=\(output.rawValue)"]
    }

    static func configuration(program: String) -> CommandConfiguration {
        CommandConfiguration(
            commandName: "usage",
            abstract: "Show which prefixes fill a cluster's database.",
            discussion: """
                Lists prefixes by their size, the largest first. LIVE is the size of the current \
                keys and values. HISTORY is that of older versions, which a compaction frees. \
                WRITES counts the puts and deletions of the recent revisions that are not compacted.

                Reads a snapshot of one member, and needs room for it in the temporary directory.

                EXAMPLES
                  # Find what fills the database
                  \(program) usage quickstart
                  # Look closer at one prefix, in the latest backup
                  \(program) usage quickstart --prefix /registry/pods/ --depth 3 --at latest
                """
        )
    }
}

struct Usage: AsyncParsableCommand {
    static let configuration = UsageOptions.configuration(program: "etcd-operator")

    @OptionGroup var scope: BackupScope
    @OptionGroup var options: UsageOptions

    func run() async throws {
        let snapshot = try scope.snapshot(ClusterSnapshot.Moment(options.at))
        let line = StatusLine()
        defer { line.end() }
        let file = try await withFolder { folder in
            try await snapshot.usage(options.counting, in: folder) { line.show($0) }
        }
        defer { file.close() }
        line.end()
        let lines = try file.read(at: 0, count: Int(try file.size())).split(separator: 0x0A)
        let shown = lines.prefix(options.limit == 0 ? .max : Int(options.limit))
        let rows = try shown.map { try JSON.decode(PrefixUsage.self, from: $0) }
        if rows.isEmpty, options.output.isTable {
            Terminal.standardError.write("No keys found\n")
            return
        }
        Terminal.standardOutput.write(options.output.text(of: rows, asList: true))
        if shown.count < lines.count {
            let rest = lines.count - shown.count
            Terminal.standardError.write("note: \(rest) more; --limit 0 lists all\n")
        }
    }
}

struct PluginUsage: AsyncParsableCommand {
    static let configuration = UsageOptions.configuration(program: "kubectl etcd-operator")

    @Argument(help: clusterHelp)
    var words: [String]

    @OptionGroup var options: UsageOptions
    @OptionGroup var kubectl: Kubectl

    func run() async throws {
        let served = try ServedCluster(words, kubectl)
        if options.at != "now" { try served.checkHasStore() }
        let shell = WorkPodShell(cluster: served)
        try await shell.withPod { try shell.run(["usage"], options.forwarded, showsProgress: true) }
    }
}

/// A line of `etcd-member snapshot usage -w json`.
private struct PrefixUsage: Decodable, Printable {
    let prefix: Data
    let keys: Int64
    let liveBytes: Int64
    let historyBytes: Int64
    let recentWrites: Int64

    static func headings(wide: Bool) -> [String] {
        ["PREFIX", "KEYS", "LIVE", "HISTORY", "WRITES"]
    }

    func cells(wide: Bool) -> [String] {
        let sizes = [liveBytes, historyBytes].map {
            Quantity(bytes: $0).rounded.replacing(" ", with: "")
        }
        return [prefix.isEmpty ? "(none)" : reference, "\(keys)"] + sizes + ["\(recentWrites)"]
    }

    var namespace: String { "" }

    var reference: String { String(decoding: prefix, as: UTF8.self) }

    var tree: FieldTree {
        .map([
            "prefix": .text(reference), "keys": FieldTree(.integer(keys)),
            "liveBytes": FieldTree(.integer(liveBytes)),
            "historyBytes": FieldTree(.integer(historyBytes)),
            "recentWrites": FieldTree(.integer(recentWrites)),
        ])
    }
}
