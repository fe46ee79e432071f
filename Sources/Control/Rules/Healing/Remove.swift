import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Removes unmanaged members that were added but never started. They raise the quorum size
    /// without ever voting.
    func removeUnstartedMembers() -> [Proposal] {
        guard let list, voters.hasQuorum else { return [] }
        // `advanceLearner` judges an entry that has the address of a planned member.
        let planned = members.filter { $0.lifecycle == .planned }.map(\.record.peerURL)
        return seen.unmanagedSince.sorted { $0.key < $1.key }.compactMap { id, since in
            guard let entry = list.entry(id), entry.name.isEmpty,
                !entry.peerURLs.contains(where: planned.contains),
                elapsed(since: since) >= spec.healing.replaceAfter
            else { return nil }
            let why =
                "this unmanaged member was added \(seconds(since: since)) ago and never started"
            return .act(.remove(id: id), because: why)
        }
    }

    /// Takes a marked member off the member list, stops it, and moves its files to the trash.
    func removeMarkedMembers(_ findings: inout Findings) -> [Proposal] {
        guard let member = leaving.first(where: { voters.canRemove($0.id) }) ?? leaving.first,
            let departure = member.departure
        else { return [] }
        let name = member.name
        guard let list, voters.hasQuorum else {
            let message = "cannot remove \(name) (\(departure.why)): \(seen.lackOfQuorum)"
            findings.note(.degraded, .departureHeld, message)
            return []
        }
        // It may have been added as a learner without its ID being recorded.
        let unstarted = list.entry(listeningOn: member.record.peerURL).flatMap { entry in
            entry.name.isEmpty ? entry : nil
        }
        guard let id = (list.entry(member.id) ?? unstarted)?.id else {
            // An adopted member exits by itself once it is removed, as every etcd does.
            let mustStop = member.observed.startedAt != nil
            let step: Step = mustStop ? .stop(members: [name]) : .trash(member: name)
            return [.act(step, because: "\(name) is no longer a member: \(departure.why)")]
        }
        if !departure.isFinal, lackOfQuota(of: member) == nil,
            let why = reasonToKeep(id, despite: departure, findings)
        {
            return [.act(.cancelRemoval(member: name), because: why)]
        }
        guard let successor = successor(ofLeader: member) else {
            return [.act(.remove(id: id), because: departure.why)]
        }
        let why = "the leader \(name) is marked for removal: \(departure.why)"
        return [.act(.moveLeader(to: successor.name), because: why).preparing(.remove(id: id))]
    }

    /// Why to cancel a scale-down.
    private func reasonToKeep(
        _ id: EtcdMemberID,
        despite departure: MemberRemoval,
        _ findings: Findings
    ) -> String? {
        if departure.isForRestore == true {
            let isAway = members.contains { $0.id == id && $0.absence?.isNodeAway == true }
            if wantedRestore == nil || seen.seedAbsence == nil && !isAway {
                return "no restore needs it gone"
            }
        } else if staying.count < spec.replicas, record.adoption?.isActive != true {
            return "spec.replicas is now \(spec.replicas)"
        }
        guard !voters.canRemove(id) else { return nil }
        // Otherwise the scale-down and the replacement would each wait for the other.
        return staying.first { findings.losses[$0.name] != nil || $0.health == .unresponsive }
            .map { "\($0.name) has since failed and will be removed instead" }
    }
}
