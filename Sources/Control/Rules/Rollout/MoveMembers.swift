import ClusterAPI
import Planning

/// A member whose volume cannot stay is replaced in a surge: its PVC was deleted, has another
/// storage class, or ties it to nodes that the spec has left.
extension ClusterView {
    /// Returns the member to its old nodes, and has the rollout replace members from now on. A
    /// member that was down may already have been given the new placement.
    func moveByReplacement(_ member: MemberView) -> Proposal? {
        guard let rollout = record.rollout, rollout.halted == nil, member.record.launched,
            member.record.lastGood == nil, let absence = member.absence,
            absence.isTiedToVolume == true, !absence.isTransient
        else { return nil }
        let own = (member.record.next ?? member.record.launch)?.pod ?? ClusterSpec.Pod()
        let old = member.update == .pending ? member.record.launch?.pod : record.applied.spec.pod
        if own.isPlaced(like: old) { return nil }
        let why = "the volume of \(member.name) cannot follow it to the nodes in spec.pod"
        return .act(.moveByReplacement(member: member.name), because: why, .rollingOut)
    }

    /// If there is no spare node for the new member, an old member has to leave first.
    func makeRoomForMove() -> [Proposal] {
        guard staying.count == spec.replicas + 1, leaving.isEmpty, voters.isFullyHealthy,
            VoterSet.toleratesFailure(voters.count),
            let new = staying.first(where: { $0.lifecycle == .planned }),
            new.absence?.needsOwnNode == true
        else { return [] }
        let moving = staying.filter { member in
            needsNewVolume(member)
                || record.rollout?.replacesMembers == true
                    && record.cannotUpdateInPlace(member.record)
        }
        // The data on a deleted PVC cannot wait for an autoscaler.
        let isUrgent = moving.contains(where: \.hasDeletedClaim)
        let limit = isUrgent ? spec.healing.unhealthyAfter : spec.healing.nodeTimeout
        guard isUnreachable(new, for: limit),
            let old = moving.last(where: { !isLeader($0) }) ?? moving.first
        else { return [] }
        let why = "\(new.name) is to replace \(old.name), and needs its node"
        let departure = MemberRemoval(.scaledDown, why, at: seen.now.wall)
        return [.act(.markForRemoval(member: old.name, departure), because: why, .rollingOut)]
    }

    func noteMoves(_ findings: inout Findings) {
        for member in members where member.hasDeletedClaim {
            let message =
                "PVC \(member.observed.claim?.name ?? "") was deleted, and only Pod \(member.name) "
                + "keeps its data: do not delete that Pod before the member has been replaced"
            findings.note(.degraded, .dataVanished, message, member: member.name)
        }
    }
}
