import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Ends the ladder while a member runs a release below the floor. Members only stop and start.
    func holdBelowFloor(_ findings: inout Findings) -> [Proposal] {
        guard let what = seen.floorViolation else { return [] }
        let stops = stop(&findings)
        guard isMeantToRun else { return stops }
        var why = "\(what), so the operator neither heals nor changes the cluster"
        if let refused = refusedRestore { why += ", and will never run restore \(refused.id)" }
        let remedy = Remedy.upgradeMembers(
            isPinned: spec.image != nil,
            hasStore: spec.backup.store.isThere
        )
        var note = Note(.unmet, .releaseTooOld, seen.advised(why, remedy))
        note.remedy = remedy
        findings.add(note)
        return stops + startStoppedMembers(&findings) + [.refuse(for: note)]
    }

    /// An agent below the floor takes no commands, so its member needs a new Pod to start. That
    /// would delete an ephemeral volume, and a pending update brings its own image.
    func renewIdlePods() -> [Proposal] {
        guard !spec.storage.isEphemeral else { return [] }
        return membersInOldPods.compactMap { member in
            let (launch, next) = (member.record.launch, member.record.next)
            guard !member.observed.mayBeRunning, (next ?? launch)?.program == launch?.program else {
                return nil
            }
            let why = "\(member.name) has stopped, and its agent is of a release before "
            return .act(.renewPod(member: member.name), because: why + "\(MemberRelease.floor)")
        }
    }

    /// Only the deletion of its Pod stops such a member.
    var membersInOldPods: [MemberView] {
        members.filter { $0.observed.hasOldAgent && $0.record.launch != nil }
    }
}
