import ClusterAPI
package import ClusterModel
import KubernetesModel

extension ClusterRecord {
    /// Nil unless members have another image than the spec's or the operator's, and nothing changes
    /// that.
    package func warning(ofImagesOtherThan current: String) -> String? {
        let pinned = accepted.spec.image
        guard pinned == nil || pinned == applied.spec.image, accepted.spec.replicas > 0,
            rollout == nil
        else { return nil }
        let programs = managedMembers.compactMap { $0.launch?.program }
        let others = Set(programs.map { MemberImages(program: $0).agent })
            .subtracting([pinned ?? current])
        if others.isEmpty { return nil }
        let what = "members run the image \(others.sorted().joined(separator: " and "))"
        if let pinned {
            return "\(what), because \(pinned) is of a release before \(MemberRelease.floor); "
                + "update or remove spec.image"
        }
        return "\(what), and the operator \(current); to give them the operator's, run "
            + "`kubectl etcd-operator rollout restart \(cluster.argument)`"
    }
}
