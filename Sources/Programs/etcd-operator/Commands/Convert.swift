import ArgumentParser
import ClusterAPI
import DiskIO
import Libc
import MachineOperator
import Verbs
import YAML

struct Convert: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Convert cluster manifests from other etcd operators.",
        discussion: """
            Reads the EtcdCluster of etcd-io/etcd-operator, coreos/etcd-operator and \
            cozystack/etcd-operator (formerly aenix), and the Etcd of gardener/etcd-druid, as YAML \
            or JSON. Prints manifests for this operator, omitting default values. Other kinds are \
            skipped. Each field that has no equivalent is reported on standard error with its \
            location. Nothing is started or changed. If any input is invalid, prints no manifests \
            and exits with 1.

            TLS and authentication stay on, and spec.tls.mode is always written. It is Provided if \
            the original's Secrets can be used, and otherwise Auto. A warning says what the \
            certificates or the clients need.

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
    var paths: [String] = []

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp("A file or directory to convert. Can be repeated.", valueName: "file"),
        completion: .file()
    )
    var filename: [String] = []

    @Option(
        help: ArgumentHelp(
            "The etcd binary for the members. It must be the version in the manifest.",
            discussion: "Default: the embedded engine, at the same minor version.",
            valueName: "path"
        )
    )
    var binary: String?

    func validate() throws {
        if paths.isEmpty, filename.isEmpty {
            throw ValidationError("specify a file or directory to convert, or - for standard input")
        }
    }

    func run() throws {
        var documents: [FieldTree] = []
        var declaredIn: [ClusterName: String] = [:]
        var alerts: [String] = []
        var hasErrors = false
        // As in a spec, a bare name that is not a file in the current directory is searched in
        // PATH.
        let binary = binary.map { name in
            let path = absolutePath(name)
            return name.contains("/") || (try? FileDisk().status(path)) != nil ? path : name
        }
        let inputs: [String] = filename + paths
        for source in try inputs.flatMap({ try SpecSource.files(at: $0) }) {
            for tree in try Convert.resources(in: source) {
                guard let conversion = Conversion(tree, binary: binary) else {
                    report(Convert.skipNote(for: tree), in: source)
                    continue
                }
                for problem in conversion.problems { report(problem, in: source) }
                guard let cluster = conversion.cluster else {
                    hasErrors = true
                    continue
                }
                if let other = declaredIn.updateValue(source.path, forKey: cluster.name) {
                    let text =
                        "cluster \(cluster.name) is also declared in \(other); rename one of them"
                    report(
                        SpecProblem(severity: .error, path: "", message: text, mark: tree.mark),
                        in: source
                    )
                    hasErrors = true
                }
                documents.append(cluster.briefWithChoices)
                if conversion.losesBackups {
                    alerts.append("warning: \(cluster.name) WILL RUN WITHOUT BACKUPS\n")
                }
            }
        }
        if hasErrors { throw CommandFailure(.failed, "conversion failed; fix the errors above") }
        if documents.isEmpty {
            throw CommandFailure(
                .notFound,
                "found no cluster to convert",
                remedy: "expected one of: \(Conversion.expectation)"
            )
        }
        Terminal.standardOutput.write(documents.map(\.yaml).joined(separator: "---\n"))
        // Repeated last, because one resource can produce dozens of harmless warnings.
        for alert in alerts { Terminal.standardError.write(alert) }
    }

    /// Every document, with lists replaced by their items.
    private static func resources(in source: SpecSource) throws -> [FieldTree] {
        let bytes = try source.read()
        do throws(YAMLError) {
            let nodes = try Node.parse(bytes).filter { !$0.isNull }
            return nodes.flatMap { ManifestObject.all(in: FieldTree($0)).map(\.tree) }
        } catch {
            let text = SourceText.readable(bytes)
            throw CommandFailure(
                .failed,
                lines: error.described(in: source.path.escapingControls(), text: text)
            )
        }
    }

    private static func skipNote(for tree: FieldTree) -> SpecProblem {
        let kind = tree["kind"]?.kindDescription ?? "(none)"
        let version = tree["apiVersion"]?.kindDescription ?? "(none)"
        return SpecProblem(
            severity: .warning,
            path: "",
            message: "skipped: kind \(kind) of \(version) is not a cluster of a supported operator",
            mark: tree.mark
        )
    }

    private func report(_ problem: SpecProblem, in source: SpecSource) {
        Terminal.standardError.write(problem.described(in: source.path) + "\n")
    }
}
