import ClusterAPI
import ClusterModel

/// A restore stops every old member, which it cannot do to one whose node is away. A quorum can
/// remove such a member instead, which fences it.
extension ClusterView {
    /// The members that a requested restore removes once its seed is built, or is removing.
    var membersLeftBehind: [MemberView] {
        guard isMeantToRun, voters.hasQuorum, permits(.reconfiguration) else { return [] }
        return members.filter { member in
            guard let absence = member.absence, member.id != nil else { return false }
            if member.departure?.isForRestore == true { return true }
            return absence.isNodeAway == true && !absence.isTransient && !member.isRunning
                && hasNotServed(member, for: spec.healing.unhealthyAfter)
        }
    }

    /// Marks one of them. Healing removes it.
    func leaveBehind(
        _ absent: [MemberView],
        for restore: String,
        _ findings: inout Findings
    ) -> [Proposal] {
        let message = "restore \(restore) is waiting for the removal of \(absent.names)"
        findings.note(.underway, .restoreWaiting, message)
        findings.waitIfIdle(.wait(for: "a removal", because: message, recheckAfter: .seconds(1)))
        guard leaving.isEmpty, let member = absent.first else { return [] }
        let why = "restore \(restore) cannot stop \(member.name), whose node is away"
        var departure = MemberRemoval(.scaledDown, why, at: seen.now.wall)
        departure.isForRestore = true
        return [.act(.markForRemoval(member: member.name, departure), because: why)]
    }
}
