import Adapters
package import ClusterAPI
package import KubernetesAPI

extension ClusterStatus {
    /// Reads an EtcdCluster's `status`. The API server may drop a list that has become empty.
    package init(served status: Object) throws {
        var complete = status
        for list in ["conditions", "endpoints", "members"] where status[list].isNull {
            complete[list] = .list([])
        }
        self = try JSON.decode(ClusterStatus.self, from: complete.json.utf8)
    }
}
