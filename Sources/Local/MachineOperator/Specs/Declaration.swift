package import ClusterAPI
import Machine
package import Planning

/// What a file says of one cluster.
package struct Declaration: Hashable, Sendable {
    /// With the defaults of this version where the file says nothing.
    package let cluster: EtcdCluster
    /// Nil: the file is gone, and `cluster` is what was accepted of it.
    let text: FieldTree?
    /// Where relative paths begin.
    private let folder: String
    /// What `validate` warns about; empty once the file is gone.
    let warnings: [SpecProblem]

    init(_ cluster: EtcdCluster, text: FieldTree? = nil, in folder: String = "/") {
        self.cluster = cluster.searchingPath(text: text, in: folder)
        self.text = text
        self.folder = folder
        warnings = text.map { EtcdCluster.decode($0, in: folder).warnings } ?? []
    }

    package var name: ClusterName { cluster.name }

    /// What it asks of a cluster that is there. Where it says nothing, what held by default when
    /// the cluster was accepted first holds still (safety rule 35).
    ///
    /// Throws what is wrong with the two together, which this version's defaults may hide.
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
