import ClusterAPI
import ClusterModel

private let maxElections = 3
private let transferInterval = Duration.seconds(600)

extension ClusterView {
    /// Transfers leadership away from a leader that has a slow disk or keeps losing elections. The
    /// member is not replaced (safety rule 17, cautious membership).
    func replaceWeakLeader() -> [Proposal] {
        if let moved = seen.leaderMovedAt, elapsed(since: moved) < transferInterval { return [] }
        guard let leader, let successor = successor(ofLeader: leader) else { return [] }
        if successor.isOnDrainingNode { return [] }
        let step = Step.moveLeader(to: successor.name)
        if leader.hasSlowDisk {
            let why = "the leader \(leader.name) has a slow disk"
            return successor.hasSlowDisk ? [] : [.act(step, because: why, .running)]
        }
        let losses = leadershipLosses(of: leader)
        guard isLeadershipUnstable, losses >= 2, losses > leadershipLosses(of: successor) else {
            return []
        }
        let why = "the leader \(leader.name) lost leadership \(losses) times in 5 minutes"
        return [.act(step, because: why, .running)]
    }

    /// The best voter to take over: not about to be evicted, with a fast disk, stable, and up to
    /// date, in that order. Nil if `member` is not the leader, or no other voter is healthy.
    func successor(ofLeader member: MemberView) -> MemberView? {
        let healthy = Set(seen.serving.filter { !$0.probe.isLearner }.map(\.name))
        guard isLeader(member), healthy.contains(member.name) else { return nil }
        func rank(_ voter: MemberView) -> (Int, Int, Int, UInt64) {
            let node = voter.isOnDrainingNode ? 0 : 1
            let disk = voter.hasSlowDisk ? 0 : 1
            return (node, disk, -leadershipLosses(of: voter), voter.probe.appliedIndex ?? 0)
        }
        return staying.filter { $0.name != member.name && healthy.contains($0.name) }
            .max { rank($0) < rank($1) }
    }

    func noteLeadership(_ findings: inout Findings) {
        for member in members where member.hasSlowDisk {
            let message =
                "\(member.name): \(member.observed.slowSyncs) WAL fsyncs took more than 1s in the "
                + "last 5 minutes; check its disk (a slow member is not replaced)"
            findings.note(.degraded, .slowDisk, message, member: member.name)
        }
        // A member that nears its memory limit stalls before it is killed.
        guard isLeadershipUnstable, !members.contains(where: wasJustOutOfMemory) else { return }
        let message =
            "the leader changed at least \(maxElections) times in 5 minutes although no leader "
            + "exited: the network, disks or host are too slow for spec.settings.electionTimeout "
            + "(\(spec.settings.electionTimeout.text))"
        findings.note(.degraded, .leaderUnstable, message)
    }

    private var isLeadershipUnstable: Bool { seen.leaderLosses.count >= maxElections }

    private func wasJustOutOfMemory(_ member: MemberView) -> Bool {
        guard let exit = member.observed.exits.last, case .outOfMemory = exit.cause else {
            return false
        }
        return elapsed(since: exit.at) < .seconds(300)
    }

    private func leadershipLosses(of member: MemberView) -> Int {
        seen.leaderLosses.count { $0.member == member.name }
    }
}

extension MemberView {
    fileprivate var hasSlowDisk: Bool { observed.slowSyncs >= 3 }
}
