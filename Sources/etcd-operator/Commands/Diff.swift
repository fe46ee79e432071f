import ArgumentParser
import ClusterAPI
import Operator
import Planning

struct Diff: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show where clusters differ from their specs.",
        discussion: """
            Lists spec edits that have not been accepted, members that are missing, surplus or \
            unhealthy, and member flags that differ from the desired configuration. Prints no \
            table if there are no differences. Does not need a running operator. Use `plan` to see \
            what the operator will do next.

            EXAMPLES
              # Compare a cluster with its spec
              etcd-operator diff quickstart

              # Check all clusters in a script
              etcd-operator diff -A --exit-code && echo "no differences"
            """
    )

    @OptionGroup var scope: ClusterScope
    @OptionGroup var output: OutputOptions

    @Flag(help: "Exit with 1 if there are differences.")
    var exitCode = false

    @OptionGroup var state: StateOptions

    func run() throws {
        let directory = try state.open()
        let names =
            try scope.one.map { [try directory.resource($0).name] }
            ?? directory.clusters().filter(scope.contains)
        let presence = OperatorPresence(directory)
        let rows = try names.flatMap { name in
            try directory.cluster(name).discrepancies(presence).map { DiscrepancyRow(name, $0) }
        }
        if output.format.isTable { Terminal.standardError.write(presence.note(directory)) }
        if rows.isEmpty, output.format.isTable { return }
        Terminal.standardOutput.write(
            output.format.text(of: rows, asList: true, namespaces: scope.allNamespaces)
        )
        if exitCode, !rows.isEmpty { throw ExitCode(CommandFailure.Code.failed.rawValue) }
    }
}

extension ClusterDirectory {
    /// Empty for a cluster that was never created.
    fileprivate func discrepancies(_ presence: OperatorPresence) throws -> [Discrepancy] {
        guard let record = try record() else { return [] }
        // A file that is gone says nothing, and `describe` tells of that.
        let text = try? SpecSource(path: record.source).read()
        let file = text.map { SpecFile(path: record.source, bytes: $0) }
        return Discrepancy.all(
            in: record,
            try resource().map(presence.correct)?.status,
            declared: file?.cluster(for: record),
            mistake: file?.errors.first
        )
    }
}

private struct DiscrepancyRow: Printable {
    private let cluster: ClusterName
    private let discrepancy: Discrepancy

    init(_ cluster: ClusterName, _ discrepancy: Discrepancy) {
        self.cluster = cluster
        self.discrepancy = discrepancy
    }

    static func headings(wide: Bool) -> [String] { ["NAME", "WHAT", "WANTED", "FOUND"] }

    func cells(wide: Bool) -> [String] {
        [discrepancy.subject, discrepancy.what, discrepancy.wanted, discrepancy.found]
    }

    var namespace: String { cluster.namespace }

    var reference: String { "etcdcluster/\(cluster.name)" }

    private struct Document: Codable {
        let cluster: String
        let namespace: String
        let subject: String
        let what: String
        let wanted: String
        let found: String
    }

    var tree: FieldTree {
        FieldTree(
            encoding: Document(
                cluster: cluster.name,
                namespace: cluster.namespace,
                subject: discrepancy.subject,
                what: discrepancy.what,
                wanted: discrepancy.wanted,
                found: discrepancy.found
            )
        )
    }
}
