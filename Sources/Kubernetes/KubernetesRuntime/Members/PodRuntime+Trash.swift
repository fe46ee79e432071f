import ClusterAPI
package import Controller
import KubernetesAPI
package import Planning
import Synchronization

extension MetadataKey {
    /// On a PVC: when the operator trashed it. Without it, the PVC is never deleted.
    static let trashedAt = "etcd-operator.dev/trashed-at"
}

/// Offers old trashed PVCs to the planner, which decides whether they are still needed.
extension PodRuntime {
    private static let retention = Duration.seconds(24 * 3600)
    /// A deletion that fails must not hold up the rules that follow it in every reconcile.
    private static let purgeRetryInterval = Duration.seconds(600)

    package func expiredTrash(of record: ClusterRecord) async -> [DiskSpace.Trash] {
        let now = context.clocks.monotonicNow()
        let attempts = memory.withLock { $0.purgeAttempts }
        var expired: [DiskSpace.Trash] = []
        for claim in context.claims() {
            guard let trash = expiredTrash(claim, record) else { continue }
            if let last = attempts[trash.path], now - last < Self.purgeRetryInterval { continue }
            if context.pods().contains(where: { uses($0, claim, trash) }) { continue }
            expired.append(trash)
        }
        return expired.sorted { $0.at < $1.at }
    }

    package func purge(_ trash: String) async throws(OperatorError) {
        let record = try currentRecord()
        let now = context.clocks.monotonicNow()
        memory.withLock { $0.purgeAttempts[trash] = now }
        // The plan was made from the caches.
        let name = String(trash.dropFirst("PVC ".count))
        guard let claim = try await find(.claims, name, record), !claim.isTerminating else {
            return
        }
        guard let expired = expiredTrash(claim, record) else {
            throw OperatorError(.refused, "cannot delete \(trash): it is not expired trash")
        }
        if let pod = try await find(.pods, expired.member, record), uses(pod, claim, expired) {
            throw OperatorError(.refused, "cannot delete \(trash): Pod \(pod.name) still exists")
        }
        try await delete(.claims, claim, why: "its data is on every member and in a backup")
    }

    /// Every work Pod has the same name.
    private func uses(_ pod: Object, _ claim: Object, _ trash: DiskSpace.Trash) -> Bool {
        pod.name == trash.member && (!trash.isWorkVolume || pod.workClaimName == claim.name)
    }

    private func expiredTrash(_ claim: Object, _ record: ClusterRecord) -> DiskSpace.Trash? {
        let isWork = claim.name.hasPrefix(objects(record).claimName(of: record.workPodName) + "-")
        let owner: String? = isWork ? record.workPodName : claim.claimMember
        guard claim.labels[MetadataKey.uid] == record.uid, claim.isTrashed, !claim.isTerminating,
            let member = owner, !record.podNames.contains(member),
            let text = claim.annotations[MetadataKey.trashedAt], let at = Timestamp(text),
            context.clocks.wallNow().since(at) >= Self.retention
        else { return nil }
        // Only advice about a full disk uses the size.
        var trash = DiskSpace.Trash(path: "PVC \(claim.name)", bytes: 0, member: member, at: at)
        trash.isWorkVolume = isWork
        return trash
    }
}
