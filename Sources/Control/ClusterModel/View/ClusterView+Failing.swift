import ClusterAPI

/// Which members may be failing because of their configuration, whatever the symptom.
extension ClusterView {
    /// The member has not served for `spec.healing.unhealthyAfter`, and neither the network, its
    /// files, its peers nor the size of its data explains that.
    package func isFailingByItself(_ member: MemberView) -> Bool {
        let limit = spec.healing.unhealthyAfter
        guard member.owner == .managed, member.absence == nil, hasNotServed(member, for: limit),
            !member.runsOnDeletedFiles, !member.observed.lacksDatabase
        else { return false }
        switch member.health {
        case .down:
            return member.directory == .intact && member.observed.process == .none
                && member.observed.diskFault == nil
        case .denied:
            let since = member.observed.failingWithoutProgressSince
            return since.map { elapsed(since: $0) >= limit } ?? false
        case .unresponsive:
            if member.observed.silentSince != nil || member.refusesOperator { return true }
            return member.awaitsLeader && hasRespondingQuorum && !isCatchingUp(member)
        case .healthy, .starting, .dataLost, .unreachable: return false
        }
    }

    /// Enough voters respond that they could elect a leader, and they have had the time.
    private var hasRespondingQuorum: Bool {
        let managed = members.filter(\.votes)
        let responding = managed.count { $0.servesOrRefuses || $0.hasAwaitedLeader }
        let total = managed.count + (record.unmanagedVoters?.count ?? 0)
        return VoterSet.isMajority(responding + seen.unmanagedProbes.count, of: total)
    }

    /// It has recently received or applied data, and is still far behind the members that serve.
    private func isCatchingUp(_ member: MemberView) -> Bool {
        guard let progress = member.observed.stalledSince,
            elapsed(since: progress) < spec.healing.unhealthyAfter,
            let slowest = seen.serving.compactMap(\.probe.appliedIndex).min()
        else { return false }
        return member.probe.appliedIndex.map { $0 + Probe.usualLag < slowest } ?? true
    }

    /// A failing member may still cast the vote that keeps the quorum. It is stopped if the others
    /// are a healthy quorum, are too few to ever be one, or each serve or refuse the operator.
    ///
    /// - Returns: The name of a voter that does neither; nil if the member may be stopped.
    package func voterInTheWay(ofStopping member: MemberView) -> String? {
        let unmanaged = record.unmanagedVoters ?? []
        let total = members.count(where: \.votes) + unmanaged.count
        // A new cluster has no clients yet.
        guard record.activity.hasBootstrapped, VoterSet.toleratesFailure(total),
            !voters.hasQuorum(without: member.id)
        else { return nil }
        return members.first { $0.votes && $0.name != member.name && !$0.servesOrRefuses }?.name
            ?? unmanaged.first { !seen.servingUnmanagedIDs.contains($0.id) }?.summary
    }
}

extension MemberView {
    package var refusesOperator: Bool { health == .denied || isRunning && probe.rejectsOwnToken }

    fileprivate var servesOrRefuses: Bool { health == .healthy || refusesOperator }

    /// It responds, and reports no leader or cannot confirm a read with one.
    package var awaitsLeader: Bool {
        isRunning && !refusesOperator && (probe.verdict == .noLeader || probe.isUnready)
    }

    /// For longer than an election should take.
    package var hasAwaitedLeader: Bool { awaitsLeader && health == .unresponsive }

    /// Its binary runs far enough to respond, so it may have taken part in the cluster.
    package var responds: Bool { servesOrRefuses || awaitsLeader || probe.verdict == .stalled }
}
