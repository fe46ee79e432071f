import ArgumentParser
import ClusterAPI
import Operator
import YAML

struct Convert: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Convert EtcdCluster manifests from other etcd operators.",
        discussion: """
            Reads EtcdClusters written for etcd-io/etcd-operator (operator.etcd.io) or \
            coreos/etcd-operator (etcd.database.coreos.com) and prints manifests for this \
            operator, omitting default values. Each field that has no equivalent is reported on \
            standard error with its location. Nothing is started or changed. If any input is \
            invalid, prints no manifests and exits with 1.

            EXAMPLES
              # Convert a file
              etcd-operator convert old.yaml >orders.yaml

              # Convert a file, and run the members with an installed etcd
              etcd-operator convert old.yaml --binary /usr/bin/etcd

              # Convert the clusters in a Kubernetes namespace
              kubectl get etcdclusters.operator.etcd.io -o yaml | etcd-operator convert -
            """
    )

    @Argument(help: "Files or directories to convert, or - for standard input.")
    var paths: [String]

    @Option(
        help: ArgumentHelp(
            "The etcd binary for the members. It must be the version in the manifest.",
            discussion: "Default: the embedded engine, which implements etcd 3.5.",
            valueName: "path"
        )
    )
    var binary: String?

    func run() throws {
        var documents: [FieldTree] = []
        var isWrong = false
        for source in try paths.flatMap({ try SpecSource.files(at: $0) }) {
            for tree in try Convert.resources(in: source) {
                guard let conversion = Conversion(tree, binary: binary.map(absolutePath)) else {
                    tell(Convert.refusal(of: tree), in: source)
                    continue
                }
                for problem in conversion.problems { tell(problem, in: source) }
                if let cluster = conversion.cluster { documents.append(cluster.brief) }
                isWrong = isWrong || conversion.cluster == nil
            }
        }
        if isWrong { throw CommandFailure(.failed, "conversion failed; fix the errors above") }
        if documents.isEmpty { throw CommandFailure(.notFound, "found no EtcdCluster to convert") }
        Terminal.standardOutput.write(documents.map(\.yaml).joined(separator: "---\n"))
    }

    /// Every document, and every item of those that are lists.
    private static func resources(in source: SpecSource) throws -> [FieldTree] {
        let bytes = try source.read()
        do throws(YAMLError) {
            return try Node.parse(bytes).filter { !$0.isNull }.flatMap { node in
                let tree = FieldTree(node)
                guard tree["kind"] == "List", case .list(let items)? = tree["items"]?.value else {
                    return [tree]
                }
                return items
            }
        } catch {
            let text = String(decoding: bytes, as: UTF8.self)
            throw CommandFailure(.failed, error.described(in: source.path, text: text))
        }
    }

    private static func refusal(of tree: FieldTree) -> SpecProblem {
        let kind = tree["kind"]?.kindDescription ?? "(none)"
        let version = tree["apiVersion"]?.kindDescription ?? "(none)"
        let known = Conversion.origins.keys.sorted().joined(separator: " or ")
        return SpecProblem(
            severity: .warning,
            path: "",
            message:
                "skipped: expected an EtcdCluster of \(known), found kind \(kind) of \(version)",
            mark: tree.mark
        )
    }

    private func tell(_ problem: SpecProblem, in source: SpecSource) {
        Terminal.standardError.write(problem.described(in: source.path) + "\n")
    }
}
