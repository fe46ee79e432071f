package import ClusterAPI

/// The clusters of one operator at one time. It has no specs, so the page cannot show them.
package struct Overview: Sendable {
    struct Cluster: Sendable {
        let name: ClusterName
        let desiredMembers: Int
        let isExternal: Bool
        /// Nil if it is unknown.
        let quota: Quantity?
        let status: ClusterStatus
    }

    let time: Timestamp
    let clusters: [Cluster]
    /// Paths of the spec files that the operator rejects.
    package var rejectedFiles: [String] = []
    /// This replica does not hold the Lease, and so knows no clusters.
    package var isStandby = false

    package init(of clusters: [EtcdCluster], at time: Timestamp) {
        self.time = time
        self.clusters = clusters.map { cluster in
            Cluster(
                name: cluster.name,
                desiredMembers: cluster.expectedMembers,
                isExternal: cluster.spec.isExternal,
                quota: cluster.spec.isExternal ? nil : cluster.spec.storage.quota,
                status: cluster.status ?? ClusterStatus()
            )
        }
    }
}
