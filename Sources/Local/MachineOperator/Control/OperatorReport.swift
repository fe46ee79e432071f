package import ClusterAPI
package import Controller

/// The state that a running operator holds in memory, and that its state directory may lack.
package struct OperatorReport: Hashable, Sendable, Codable {
    package let unsaved: [UnsavedStatus]
    package let rejections: [SpecRejection]
    /// Nil from an operator of an earlier release.
    package let specs: WatchedSpecs?

    package init(unsaved: [UnsavedStatus], rejections: [SpecRejection], specs: WatchedSpecs? = nil)
    {
        self.specs = specs
        self.unsaved = unsaved
        self.rejections = rejections
    }

    /// Replaces a status read from disk if the operator has a newer one.
    package func updating(_ cluster: EtcdCluster) -> EtcdCluster {
        let name = cluster.name.description
        guard let newer = unsaved.first(where: { $0.cluster == name }) else { return cluster }
        var updated = cluster
        updated.status = newer.status
        return updated
    }
}

/// Where a running operator reads specs, and the clusters that it has found there.
package struct WatchedSpecs: Hashable, Sendable, Codable {
    /// The absolute paths of files and directories.
    package let paths: [String]
    /// `namespace/name`.
    private let declared: [String]

    init(paths: [String], catalog: SpecCatalog) {
        let missing = Set(catalog.missingNames)
        let names = catalog.clusters.map { $0.cluster.name }
        self.paths = paths
        declared = names.filter { !missing.contains($0) }.map { $0.description }
    }

    package func declares(_ name: ClusterName) -> Bool { declared.contains(name.description) }
}
