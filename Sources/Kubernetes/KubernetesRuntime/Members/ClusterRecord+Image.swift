import ClusterAPI
package import ClusterModel
import KubernetesModel

extension ClusterRecord {
    /// Nil unless members that follow the operator's image have another, and nothing changes that.
    package func warning(ofImagesOtherThan current: String) -> String? {
        guard accepted.spec.image == nil, accepted.spec.replicas > 0, rollout == nil else {
            return nil
        }
        let programs = managedMembers.compactMap { $0.launch?.program }
        let others = Set(programs.map { MemberImages(program: $0).agent }).subtracting([current])
        if others.isEmpty { return nil }
        let images = others.sorted().joined(separator: " and ")
        return "members run the image \(images), and the operator \(current); to give them the "
            + "operator's, run `kubectl etcd-operator rollout restart \(cluster.argument)`"
    }
}
