import ClusterAPI

/// Which data is lost, unknown or in use. None of this needs a quorum.
extension ClusterView {
    /// The best estimate of the managed voters when no quorum can confirm them. The record can lag:
    /// a promotion may not be recorded yet, or the record was rebuilt from old copies.
    package var presumedVoters: [MemberView] {
        // A promoted learner knows that it votes. etcd 3.6 also claims so before it has applied
        // anything.
        let promoted = members.filter { member in
            !member.record.isVoter && member.lifecycle != .removed && member.isRunning
                && member.id != nil && member.probe.memberID == member.id
                && !member.probe.isLearner && member.probe.appliedIndex ?? 0 > 0
        }
        let known = members.filter(\.votes) + promoted
        // A cluster always has a voter: the last recorded one left after another was promoted.
        if known.isEmpty { return staying.filter(\.record.launched) }
        let survivors = known.filter { !$0.hasLostData }
        guard record.activity.hasBootstrapped, !survivors.isEmpty,
            survivors.allSatisfy(\.isLeaderless)
        else { return known }
        // The survivors cannot elect a leader, so they must be counting a lost member's vote.
        return known
            + members.filter { member in
                member.hasLostData
                    && (member.record.isVoter ? !member.votes : member.record.launched)
            }
    }

    /// Too few voters have their data to ever form a quorum.
    package var hasLostQuorum: Bool {
        let unmanaged = record.unmanagedVoters ?? []
        // A confirmed list proves a quorum, even if part of it is beyond the operator's reach.
        if voters.hasQuorum || !unmanaged.isEmpty && list != nil { return false }
        let presumed = presumedVoters
        // With the user's approval, a silent unmanaged voter counts as lost.
        let others = record.startedUnmanagedVoters.count { voter in
            !record.isRecoveryApproved || seen.unmanagedProbes[voter.id] != nil
        }
        let survivors = presumed.count { !$0.hasLostData } + others
        return !VoterSet.isMajority(survivors, of: presumed.count + unmanaged.count)
    }

    /// No voter has its data, managed or not.
    package var hasLostAllData: Bool {
        (record.startedUnmanagedVoters.isEmpty || record.isRecoveryApproved)
            && presumedVoters.allSatisfy(\.hasLostData)
    }

    /// A stopped member whose data is neither known to be intact nor proven lost. One is enough to
    /// forbid every step that assumes a loss (safety rule 5, proven loss).
    package var memberWithUnknownData: MemberView? {
        memberWithUnreadableData ?? members.first { $0.health == .unreachable }
    }

    /// Like `memberWithUnknownData`, but ignores unreachable members: a quorum can replace those.
    package var memberWithUnreadableData: MemberView? {
        members.first { $0.health == .down && $0.directory != .intact }
    }

    /// Why some member's data is in use by a process that the operator cannot stop.
    package var dataInUse: String? {
        for member in members {
            if case .foreign(let why) = member.observed.process { return "\(member.name): \(why)" }
            if member.isRunning, member.isStuck { return member.stuckMessage }
        }
        return nil
    }
}

extension MemberView {
    package var stuckMessage: String {
        "\(name)'s process has not exited after SIGKILL; check for a hung disk (state D in `ps`)"
    }
}

extension ClusterRecord {
    /// A user approves a recovery with this annotation. Its value is the ID of the lost cluster, so
    /// it approves only one.
    package static let approvalAnnotation = "etcd-operator.dev/recover-cluster"

    package var isRecoveryApproved: Bool {
        accepted.metadata.annotations[Self.approvalAnnotation] == clusterID
    }
}
