import ClusterAPI
import ClusterModel

/// Finds room for a restore's first Pod, on full nodes or under a full quota.
///
/// Another workload may take whatever room the operator frees, so the quorum keeps its Pods. One
/// follower is removed instead, as in a scale-down.
extension ClusterView {
    /// A cluster of one or two has no follower to spare, and one without a quorum serves nobody.
    var mayStopForRoom: Bool {
        guard VoterSet.toleratesFailure(max(spec.replicas, members.count(where: \.votes))) else {
            return true
        }
        let down = members.count { $0.votes && hasNotServed($0, for: spec.healing.unhealthyAfter) }
        let total = members.count(where: \.votes)
        return !voters.hasQuorum && !VoterSet.isMajority(total - down, of: total)
    }

    func giveUpFollower(
        for restore: String,
        _ absence: UnavailableReason,
        _ findings: inout Findings
    )
        -> [Proposal]
    {
        let candidates = staying.filter { absence.freedBy?.contains($0.name) ?? true }
        let given = followerGivenUp
        // A member whose node is away is the one that this restore gives up.
        let isSpare = !candidates.isEmpty && staying.count >= 2 && membersLeftBehind.isEmpty
        let hasNoneToGive = given == nil && !isSpare
        // A rollout gives the seeds new Pods, which may find room.
        let mayPass = absence.isTransient || record.rollout != nil && rolloutHalt == nil
        var note = Note(
            .underway,
            .restorePreparing,
            "restore \(restore) is waiting for \(absence.message)"
        )
        if hasNoneToGive || hasGivenUpInVain, !mayPass {
            let tried = given.map { "; removing \($0.name) did not help" } ?? ""
            let message = "cannot start restore \(restore) without \(absence.message)\(tried)"
            note = Note(.unmet, .restoreFailed, message)
        } else {
            findings.waitIfIdle(
                .wait(
                    for: "room for a Pod",
                    because: note.message,
                    .running,
                    recheckAfter: .seconds(1)
                )
            )
        }
        note.remedy = absence.awaits == .node ? .addNodeForRestore : .raiseQuotaForRestore
        findings.add(note)
        guard given == nil, !hasNoneToGive, leaving.isEmpty, voters.hasQuorum,
            permits(.reconfiguration),
            let member = leastValuable(of: candidates, findings)
        else { return [] }
        let why = "restore \(restore) needs the room of \(member.name)'s Pod"
        var departure = MemberRemoval(.scaledDown, why, at: seen.now.wall)
        departure.isForRestore = true
        return [.act(.markForRemoval(member: member.name, departure), because: why)]
    }

    /// The first seed has no room, although a follower has long been gone.
    var hasGivenUpInVain: Bool {
        guard seen.seedAbsence?.cause == .noRoom, let given = followerGivenUp else { return false }
        return !(.zero..<Self.seedTimeout).contains(seen.now.wall.since(given.at))
    }

    /// The follower that was removed for these seeds, or for earlier ones and has no successor yet.
    /// So trying again costs no second member.
    private var followerGivenUp: (name: String, at: Timestamp)? {
        for member in leaving {
            if let mark = member.departure, mark.isForRestore == true {
                return (member.name, mark.at)
            }
        }
        guard let gone = record.departed.last(where: { $0.isForRestore == true }),
            gone.incarnation == record.incarnation
        else { return nil }
        let isCurrent = record.activity.reservedSeed.map { $0.at <= gone.at } == true
        let hasSuccessor = record.voters.contains { $0.ordinal >= gone.successor ?? 0 }
        let isMissed = !hasSuccessor && record.voters.count < spec.replicas
        return isCurrent || isMissed ? (gone.member, gone.at) : nil
    }
}
