package import ClusterAPI

/// What a running operator holds in memory and its state directory may lack.
package struct OperatorReport: Hashable, Sendable, Codable {
    package let unsaved: [UnsavedStatus]
    package let rejections: [SpecRejection]

    package init(unsaved: [UnsavedStatus], rejections: [SpecRejection]) {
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

/// A cluster's latest status, which could not be written to `status.json`.
package struct UnsavedStatus: Hashable, Sendable, Codable {
    /// `namespace/name`.
    package let cluster: String
    /// Always `Degraded`, so that alerts fire on the failing disk.
    package let status: ClusterStatus
    package let failure: String

    init(of cluster: ClusterName, _ status: ClusterStatus, failure: String) {
        var marked = status
        if status.condition(.degraded)?.status != .true {
            let time = status.updated
            marked.set(.degraded, .true, reason: "StatusNotSaved", message: failure, at: time)
        }
        self.cluster = cluster.description
        self.status = marked
        self.failure = failure
    }
}
