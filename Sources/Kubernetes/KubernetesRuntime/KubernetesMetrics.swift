import Adapters
package import ClusterAPI
package import KubernetesAPI
import KubernetesModel
import OperatorMetrics

package enum KubernetesMetrics {
    /// - Parameter resources: The EtcdClusters. Only the leader reports them, so that a sum over
    ///   replicas counts each once.
    package static func text(
        of resources: [Object],
        users: [Object] = [],
        isLeader: Bool,
        at now: Timestamp
    ) -> String {
        let declared = (isLeader ? users : []).map { UserResource(served: $0) }
            .sorted { $0.metadata.clusterName < $1.metadata.clusterName }
        let sorted = clusters(in: resources, isLeader: isLeader)
        let leader = """
            # HELP etcd_operator_leader Whether this replica holds the Lease (1) or not (0).
            # TYPE etcd_operator_leader gauge
            etcd_operator_leader \(isLeader ? 1 : 0)

            """
        return ClusterMetrics.text(of: sorted, users: declared, at: now, isManaged: true) + leader
    }

    /// The clusters that this replica reports, sorted by name.
    package static func clusters(in resources: [Object], isLeader: Bool) -> [EtcdCluster] {
        let reported: [Object] = isLeader ? resources.filter { !$0.isTerminating } : []
        let all: [EtcdCluster] = reported.map { cluster(from: $0) }
        return all.sorted { $0.name < $1.name }
    }

    /// Skips validation: a cluster whose spec is rejected keeps running, and needs its metrics.
    private static func cluster(from resource: Object) -> EtcdCluster {
        let metadata = Metadata(name: resource.name, namespace: resource.namespace)
        var cluster = EtcdCluster(metadata: metadata)
        if let replicas = resource["spec", "replicas"].intValue {
            cluster.spec.replicas = Int(replicas)
        }
        let quota = resource["spec", "storage", "quota"]
        if let bytes = quota.intValue {
            cluster.spec.storage.quota = Quantity(bytes: bytes)
        } else if let text = quota.stringValue, let parsed = try? Quantity(parsing: text) {
            cluster.spec.storage.quota = parsed
        }
        // A new EtcdCluster has no status, and no metrics yet.
        cluster.status = try? ClusterStatus(served: resource["status"])
        return cluster
    }
}
