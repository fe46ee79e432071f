import ClusterAPI
import ClusterModel
import KubernetesAPI

/// Plans the work Pod and its PVC. Nothing here affects a member.
extension ObjectState {
    func workUpkeep() -> [ObjectAction] {
        guard let work else { return [] }
        guard record.wantsWorkPod else {
            guard let pod = work.pod, !pod.isTerminating else { return [] }
            // Its PVC stays, because it may hold a safety backup.
            return [forWork(.deletePod(pod), "the spec has no backup store or restore")]
        }
        guard mayCreate else { return [] }
        guard let pod = work.pod else { return work.lacksMount ? [] : createWorkPod(work) }
        // Only a Pod that has a node keeps a PVC in existence.
        if work.holdsDeletedStore, pod.nodeName != nil { return [] }
        let wanted = WorkObjects(
            record,
            defaults: defaults,
            without: work.missingClaims,
            for: pod,
            at: now
        )
        guard let claim = wanted.currentClaim(in: work.claims), claim.isMounted(by: pod) else {
            return removeWorkPod(pod, work, because: "its PVC is trashed, deleted or lost")
        }
        // Keep the working Pod, which writes the delta log, until its replacement can start.
        if work.lacksMount { return [] }
        if let why = reasonToReplace(claim, of: pod, work) {
            if claim.isEphemeral { return removeWorkPod(pod, work, because: why) }
            let expires = claim.isUnbound || !work.mayHoldSafetyBackup
            return [forWork(.trashClaim(claim, at: expires ? now : nil), why)]
        }
        if pod.isTerminating { return [] }
        if pod.hasEnded { return [forWork(.deletePod(pod), "it has ended")] }
        if pod.fingerprint != wanted.fingerprint {
            return [forWork(.deletePod(pod), "its template has changed")]
        }
        if work.followsStore, let spec = pod.pending?["spec"],
            !spec["nodeSelector"].isNull || !spec["affinity", "nodeAffinity"].isNull
        {
            return [forWork(.deletePod(pod), "its store's PVC is not on the members' nodes")]
        }
        if let limit = work.renewalAge, now.since(pod.creationTime ?? now) >= limit {
            return [forWork(.deletePod(pod), "only a new Pod gets a corrected cloud identity")]
        }
        var actions: [ObjectAction] = []
        if work.isReachable, !claim.wasUsed {
            actions.append(forWork(.markClaimUsed(claim), "its agent has responded"))
        }
        let metadata = outdatedMetadata(of: pod, with: wanted.settings)
        return actions + patches(for: pod, metadata)
    }

    private func forWork(_ change: ObjectAction.Change, _ reason: String) -> ObjectAction {
        ObjectAction(change, for: record.workPodName, because: reason)
    }

    /// The Pod needs its PVC's UID, so a new PVC is planned alone.
    private func createWorkPod(_ work: Work) -> [ObjectAction] {
        let wanted = WorkObjects(
            record,
            defaults: defaults,
            without: work.missingClaims,
            hasLatestSettings: work.triesLatestSettings
        )
        if let claim = wanted.currentClaim(in: work.claims) {
            var pod = wanted.pod(on: claim)
            if work.followsStore {
                pod["spec", "nodeSelector"] = .null
                pod["spec", "affinity", "nodeAffinity"] = .null
            }
            return [forWork(.createPod(pod), "backup jobs have no Pod")]
        }
        let last: Int = work.claims.compactMap { wanted.number(of: $0) }.max() ?? 0
        let claim = wanted.claim(number: last + 1, need: volumeNeed)
        return [forWork(.createClaim(claim), "backup jobs have no PVC")]
    }

    private func reasonToReplace(_ claim: ClaimView, of pod: PodView, _ work: Work) -> String? {
        if isMisconfigured(claim, of: pod.name) {
            return "spec.storage changed before the PVC was bound"
        }
        if work.isVolumeSpare, let name = provenStorageClass,
            claim.facts?.classes.contains(name) == false
        {
            return "the members have moved to storage class \(name)"
        }
        guard let absence = work.longAbsence else { return nil }
        if work.isNodeDown || absence.isTiedToVolume == true { return absence.message }
        // Otherwise a new PVC does not help a Pod that never worked, or lacks a node, its image or
        // memory.
        if pod.nodeName == nil { return nil }
        let waiting = pod.container.waitingReason ?? ""
        let lacksImage = waiting.hasPrefix("Image") || waiting.hasPrefix("ErrImage")
        let lacksMemory = pod.container.lastExit?.isOutOfMemory == true
        return claim.wasUsed && !lacksImage && !lacksMemory ? absence.message : nil
    }

    /// The class that the spec names, once every member has a volume of it.
    private var provenStorageClass: String? {
        guard let name = record.accepted.spec.storage.storageClassName, record.rollout == nil,
            !record.activity.isStandby, !record.managedMembers.isEmpty
        else { return nil }
        let isProven = record.managedMembers.allSatisfy { member in
            member.isVoter && members[member.name]?.claim?.facts?.classes.contains(name) == true
        }
        return isProven ? name : nil
    }

    /// A dead node never confirms a deletion, and the successor needs the name. Unlike a member,
    /// this Pod may then still run: its successor has another PVC, and takes the next store epoch.
    private func removeWorkPod(_ pod: PodView, _ work: Work, because why: String) -> [ObjectAction]
    {
        if work.isNodeDown {
            return [forWork(.forceDeletePod(pod), "\(why), and its node is not ready")]
        }
        return pod.isTerminating ? [] : [forWork(.deletePod(pod), why)]
    }
}
