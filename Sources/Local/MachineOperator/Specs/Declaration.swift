package import ClusterAPI
package import ClusterModel
import ProcessesAndFiles

/// A spec file's declaration of one cluster.
package struct Declaration: Hashable, Sendable {
    /// The cluster, with this version's defaults for omitted fields.
    package let cluster: EtcdCluster
    /// The parsed document. Nil if the file is gone; `cluster` is then the last accepted spec.
    let text: FieldTree?
    /// The base directory for relative paths.
    private let folder: String
    /// `text`, as for a new cluster.
    private let decoded: Decoded<EtcdCluster>?

    init(_ cluster: EtcdCluster, text: FieldTree? = nil, in folder: String = "/") {
        self.cluster = cluster.searchingPath(text: text, in: folder)
        self.text = text
        self.folder = folder
        decoded = text.map { EtcdCluster.decode($0, in: folder) }
    }

    package var name: ClusterName { cluster.name }

    /// The warnings that `validate` prints; empty once the file is gone.
    var warnings: [SpecProblem] { (decoded?.warnings ?? []) + runtimeWarnings }

    private var runtimeWarnings: [SpecProblem] {
        text.map { cluster.warnings(on: .machine, source: $0) } ?? []
    }

    /// The declared spec for an existing cluster, with that cluster's defaults.
    package func cluster(for record: ClusterRecord) throws(SpecProblem) -> EtcdCluster {
        try resolved(for: record).cluster
    }

    func resolved(for record: ClusterRecord) throws(SpecProblem) -> ResolvedSpec {
        var spec = try record.resolve(cluster) { defaults in
            guard let defaults else { return decoded }
            return text.map { EtcdCluster.decode($0, in: folder, defaults: defaults) }
        }
        let engine = record.accepted.spec.engine
        spec.cluster = spec.cluster.searchingPath(text: text, in: folder, accepted: engine)
        spec.warnings += runtimeWarnings
        return spec
    }
}
