import ArgumentParser
import ClusterAPI
import Operator
import Planning

struct Diff: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show where clusters differ from their specs.",
        discussion: """
            Lists rejected spec files, edits that have not been accepted, members that are \
            missing, surplus or unhealthy, and member flags that differ from the desired \
            configuration. Prints no table if there are no differences. Does not need a running \
            operator. Use `plan` to see what the operator will do next.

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
        let presence = OperatorPresence(directory, asking: true)
        let names =
            try scope.one.map { [try directory.resource($0, presence).name] }
            ?? directory.clusters().filter(scope.contains)
        var rows = try names.flatMap { name in
            try directory.cluster(name).discrepancies(presence).map { DiscrepancyRow(name, $0) }
        }
        for rejection in presence.rejections {
            guard try scope.includes(fileOf: rejection.cluster) else { continue }
            let row = DiscrepancyRow(rejection)
            if !rows.contains(where: { $0.repeats(row) }) { rows.append(row) }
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

private struct DiscrepancyRow: Printable, Codable {
    /// Empty, like the namespace, for a rejected file that names no cluster.
    private let cluster: String
    let namespace: String
    private let subject: String
    private let what: String
    private let wanted: String
    private let found: String

    init(_ name: ClusterName, _ discrepancy: Discrepancy) {
        cluster = name.name
        namespace = name.namespace
        subject = discrepancy.subject
        what = discrepancy.what
        wanted = discrepancy.wanted
        found = discrepancy.found
    }

    init(_ rejection: SpecRejection) {
        cluster = rejection.cluster?.name ?? ""
        namespace = rejection.cluster?.namespace ?? ""
        subject = rejection.cluster?.name ?? rejection.file
        what = "file"
        wanted = rejection.message
        found = "rejected"
    }

    /// A rejection quotes only the first line of the error.
    func repeats(_ rejected: DiscrepancyRow) -> Bool {
        cluster == rejected.cluster && namespace == rejected.namespace
            && wanted.hasPrefix(rejected.wanted)
    }

    static func headings(wide: Bool) -> [String] { ["NAME", "WHAT", "WANTED", "FOUND"] }

    func cells(wide: Bool) -> [String] { [subject, what, wanted, found] }

    var reference: String { cluster.isEmpty ? subject : "etcdcluster/\(cluster)" }

    var tree: FieldTree { FieldTree(encoding: self) }
}
