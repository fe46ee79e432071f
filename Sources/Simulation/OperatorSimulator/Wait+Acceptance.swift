import ClusterAPI
package import ClusterModel
import Rules

extension Wait {
    package static let acceptance = "advice is accepted in the state that prints it"
}

extension Remedy {
    /// Why the command in this advice would be refused, or would not do what the advice says. Nil
    /// if it would be accepted, as far as the observed state tells.
    package func refusal(in seen: Observation) -> String? {
        guard case .read(let record) = seen.record else { return nil }
        let spec = seen.spec
        let lackOfStore = spec.backup.store.isThere ? nil : "the cluster has no backup store"
        switch self {
        case .replace(let name), .makeRoom(let name):
            guard let asked = seen.requestingReplacement(of: name) else { return "it has no ID" }
            return Rules.plan(asked).replacement?.refusal
        case .findData(let id), .approveRecovery(let id), .recoverFromLearner(let id),
            .recoverWithoutVoter(let id), .restoreFromVoters(let id), .acceptDamage(let id),
            .removeVoter(_, let id):
            return id == record.clusterID ? nil : "\(id) is not the cluster's ID"
        case .declareLost(let name, let id):
            return record.member(name)?.id?.description == id ? nil : "\(id) is not \(name)'s ID"
        case .stopMember(let name, _):
            return record.member(name) == nil ? "there is no member \(name)" : nil
        case .upgradeMembers(let isPinned, let hasStore):
            if !isPinned, spec.image != nil { return "a restart keeps spec.image" }
            return hasStore ? lackOfStore : nil
        case .restoreOrRecreate(.some): return record.obstacleToRestore ?? seen.floorViolation
        case .takeOverOrDeleteCluster, .takeOverFromOtherCluster:
            return record.activity.hasBootstrapped ? lackOfStore : "the cluster has never served"
        case .deleteBackupsOfEarlierCluster(let uid):
            return uid == record.uid ? "\(uid) is the cluster's own UID" : lackOfStore
        case .deleteDamagedBackup, .deleteUnencryptedBackups: return lackOfStore
        // These name no command, one that only reads, or a deletion, which every state accepts.
        case .asStated, .investigate, .inspectPod, .restoreOrRecreate(nil): return nil
        // The user chooses the new value of a field.
        case .correctSpec, .revertSettings, .providePassword, .restoreFromVoter: return nil
        // These are addressed to Kubernetes, the machine or etcd, or offer an edit instead.
        case .addCapacity, .addNodeOrShare, .addNodeOrShareZone, .addNodeOrLeaveZone,
            .addNodeForRestore, .raiseQuotaForRestore, .uncordon, .provideVolume,
            .deleteUnusedClaim, .placeWorkPod, .admitPod, .saveDeletedFiles,
            .findRecordOrStartOver, .deleteUnboundClaims, .deleteTrash, .deleteTrashedClaims:
            return nil
        }
    }
}

extension Plan {
    /// What is wrong with the advice of the first wait, which is the one that a stall shows, or
    /// with that of a warning about an earlier cluster's backups.
    package func refusedAdvice(_ seen: Observation) -> String? {
        let leftovers = seen.backups?.succession?.leftovers ?? []
        let remedies: [Remedy] =
            waits(seen).prefix(1).map(\.remedy)
            + leftovers.map { .deleteBackupsOfEarlierCluster(uid: $0.uid) }
        for remedy in remedies {
            guard let why = remedy.refusal(in: seen) else { continue }
            return "the status advises \(remedy), but \(why)"
        }
        return nil
    }
}
