package import ClusterAPI
package import Controller
import DiskIO
import ProcessesAndFiles

/// The state that a running operator holds in memory, and that its state directory may lack.
package struct OperatorReport: Hashable, Sendable, Codable {
    package let unsaved: [UnsavedStatus]
    package let rejections: [SpecRejection]
    package let specs: WatchedSpecs

    package init(unsaved: [UnsavedStatus], rejections: [SpecRejection], specs: WatchedSpecs) {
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

    package init(paths: [String], catalog: SpecCatalog) {
        let missing = Set(catalog.missingNames)
        let names = catalog.clusters.map { $0.cluster.name }
        self.paths = paths
        declared = names.filter { !missing.contains($0) }.map { $0.description }
    }

    package func declares(_ name: ClusterName) -> Bool { declared.contains(name.description) }

    /// A warning if the file exists, and the operator reads it under none of its names.
    package func warning(ifUnwatched file: String) -> String? {
        let real = Sudo.accessing(file) { realPath(file) }
        guard let real, !paths.contains(where: { Self.reads(real, at: $0) })
        else { return nil }
        return "the operator does not watch \(file), so edits of that file have no effect; "
            + "restart the operator with it as another argument of `etcd-operator run`"
    }

    private static func reads(_ real: String, at path: String) -> Bool {
        guard let watched = realPath(path) else { return false }
        if watched == real { return true }
        if watched == real.parent, SpecFile.isSpec(real.lastComponent) { return true }
        // A link in the directory may lead to the file. Listing fails if the path is a file.
        let names = (try? FileDisk().list(watched)) ?? []
        return names.contains { SpecFile.isSpec($0) && realPath("\(watched)/\($0)") == real }
    }
}
