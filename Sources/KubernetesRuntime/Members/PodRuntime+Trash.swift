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
            if context.pods().contains(where: { $0.name == trash.member }) { continue }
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
        guard let member = expiredTrash(claim, record)?.member else {
            throw OperatorError(.refused, "cannot delete \(trash): it is not expired trash")
        }
        guard try await find(.pods, member, record) == nil else {
            throw OperatorError(.refused, "cannot delete \(trash): Pod \(member) still exists")
        }
        try await delete(.claims, claim, why: "its data is on every member and in a backup")
    }

    private func expiredTrash(_ claim: Object, _ record: ClusterRecord) -> DiskSpace.Trash? {
        guard claim.labels[MetadataKey.uid] == record.uid, claim.isTrashed, !claim.isTerminating,
            let member = claim.claimMember, !record.podNames.contains(member),
            let text = claim.annotations[MetadataKey.trashedAt], let at = Timestamp(text),
            context.clocks.wallNow().since(at) >= Self.retention
        else { return nil }
        // Only advice about a full disk uses the size.
        return DiskSpace.Trash(path: "PVC \(claim.name)", bytes: 0, member: member, at: at)
    }
}
