import ArgumentParser
import ClusterAPI
import Verbs

struct Explain: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the documentation of a resource or field.",
        discussion: """
            Shows a field's type, default, allowed values and rules, and how an edit is applied. \
            The resource name may be omitted from the path; it defaults to etcdcluster.

            EXAMPLES
              # Show the top-level fields of a resource
              etcd-operator explain etcdcluster
              etcd-operator explain etcdbackup

              # Explain a field
              etcd-operator explain etcdcluster.spec.healing
              etcd-operator explain spec.settings.electionTimeout

              # List all spec fields
              etcd-operator explain ec.spec --recursive
            """
    )

    @Argument(help: "The field path, such as etcdcluster.spec.storage.")
    var field: String?

    @Flag(help: "List all nested fields, without their descriptions.")
    var recursive = false

    func run() throws {
        var path = FieldPath(parsing: field ?? "")
        let kind = path.names.first.flatMap { ResourceKind($0) }
        if kind != nil { path = FieldPath(Array(path.names.dropFirst())) }
        switch kind ?? .etcdCluster {
        case .etcdCluster: try explain(path, of: EtcdCluster.self)
        case .etcdBackup: try explain(path, of: EtcdBackup.self)
        case .etcdUser: try explain(path, of: UserResource.self)
        }
    }

    private func explain<Kind: Resource>(_ path: FieldPath, of kind: Kind.Type) throws {
        let explanation = Explanation<Kind>()
        guard let text = explanation.text(of: path, recursive: recursive) else {
            let known = explanation.paths.map(\.description)
            let near = Suggestion.nearest(to: "\(path)", among: known)
            throw CommandFailure(
                .notFound,
                "field \(path) does not exist",
                remedy: near.map { "did you mean \($0)?" }
                    ?? "`etcd-operator explain --recursive` lists all fields"
            )
        }
        print(text)
    }
}
