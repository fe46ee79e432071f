package import ClusterAPI
package import KubernetesAPI
import Machine
import Operator

/// The metrics of one operator replica.
package enum KubernetesMetrics {
    /// - Parameter resources: The EtcdClusters. Only the leader reports them, so that a sum over
    ///   replicas counts each once.
    package static func text(of resources: [Object], isLeader: Bool, at now: Timestamp) -> String {
        let reported: [Object] = isLeader ? resources.filter { !$0.isTerminating } : []
        let clusters: [EtcdCluster] = reported.map { cluster(from: $0) }
        let sorted = clusters.sorted { $0.name < $1.name }
        let leader = """
            # HELP etcd_operator_leader Whether this replica holds the Lease (1) or not (0).
            # TYPE etcd_operator_leader gauge
            etcd_operator_leader \(isLeader ? 1 : 0)

            """
        return ClusterMetrics.text(of: sorted, at: now, isManaged: true) + leader
    }

    /// Skips validation: a cluster whose spec is rejected keeps running, and needs its metrics.
    private static func cluster(from resource: Object) -> EtcdCluster {
        let metadata = Metadata(name: resource.name, namespace: resource.namespace)
        var cluster = EtcdCluster(metadata: metadata)
        if let replicas = resource["spec", "replicas"].intValue {
            cluster.spec.replicas = Int(replicas)
        }
        // A new EtcdCluster has no status, and no metrics yet.
        cluster.status = try? JSON.decode(ClusterStatus.self, from: resource["status"].json.utf8)
        return cluster
    }
}
