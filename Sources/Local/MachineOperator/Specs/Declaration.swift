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

    /// The declared spec for an existing cluster. Omitted fields keep the defaults from when the
    /// cluster was first accepted (safety rule 35, inert upgrades).
    ///
    /// Throws if the spec is invalid with those defaults, even if it is valid with this version's.
    package func cluster(for record: ClusterRecord) throws(SpecProblem) -> EtcdCluster {
        let engine = record.accepted.spec.engine
        return try withDefaults(of: record).searchingPath(text: text, in: folder, accepted: engine)
            .keepingCompatibility(of: record)
    }

    private func withDefaults(of record: ClusterRecord) throws(SpecProblem) -> EtcdCluster {
        var defaults = record.defaults?.wrappedValue
        // Earlier releases pinned a compatibility, to which an upgraded cluster must not return.
        defaults?.spec.engine = ClusterSpec().engine
        guard let text, let defaults, defaults.spec != ClusterSpec() else {
            return cluster.succeeding(record.accepted)
        }
        let decoded = EtcdCluster.decode(text, in: folder, defaults: defaults)
        guard let wanted = decoded.resource else { throw decoded.errors[0] }
        return wanted.succeeding(record.accepted)
    }
}
