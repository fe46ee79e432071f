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
    /// The warnings that `validate` prints; empty once the file is gone.
    let warnings: [SpecProblem]

    init(_ cluster: EtcdCluster, text: FieldTree? = nil, in folder: String = "/") {
        self.cluster = cluster.searchingPath(text: text, in: folder)
        self.text = text
        self.folder = folder
        if let text {
            let decoded = EtcdCluster.decode(text, in: folder)
            warnings = decoded.warnings + cluster.warnings(on: .machine, source: text)
        } else {
            warnings = []
        }
    }

    package var name: ClusterName { cluster.name }

    /// The declared spec for an existing cluster, with that cluster's defaults.
    package func cluster(for record: ClusterRecord) throws(SpecProblem) -> EtcdCluster {
        let wanted = try record.resolve(cluster) { defaults in
            text.map { EtcdCluster.decode($0, in: folder, defaults: defaults) }
        }
        return wanted.searchingPath(text: text, in: folder, accepted: record.accepted.spec.engine)
    }
}
