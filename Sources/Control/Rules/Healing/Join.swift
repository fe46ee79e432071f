import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Adds the joining member as a learner, then promotes it or marks it for removal.
    func advanceLearner(_ findings: inout Findings) -> [Proposal] {
        guard let list, voters.hasQuorum, let member = members.first(where: \.isJoining),
            findings.blocked[member.name] == nil
        else { return [] }
        if member.lifecycle == .planned {
            // A learner that cannot start would keep any other from being added.
            return member.health == .unreachable ? [] : add(member, to: list, &findings)
        }
        if voters.contains(member.id) {
            let why = "the cluster lists \(member.name) as a voter"
            return [.act(.recordVoter(member: member.name), because: why)]
        }
        return promote(member, &findings)
    }

    private func add(
        _ member: MemberView,
        to list: MemberList,
        _ findings: inout Findings
    ) -> [Proposal] {
        let name = member.name
        guard let entry = list.entry(listeningOn: member.record.peerURL) else {
            if let other = record.unknown(on: list).first(where: \.isLearner) {
                let message =
                    "cannot add \(name): the cluster already has unmanaged learner \(other.id); "
                    + "promote it (`etcdctl member promote \(other.id)`) or remove it"
                findings.note(.degraded, .learnerInTheWay, message)
            }
            return [
                .act(.addLearner(member: name), because: "\(name) is not in the member list yet")
            ]
        }
        if let owner = members.first(where: { $0.id == entry.id }) {
            let message =
                "cannot add \(name): \(owner.name) is listed with its peer URL; reset the peer URL "
                + "of \(owner.name) (`etcdctl member update`)"
            findings.note(.degraded, .addressTaken, message)
            return []
        }
        // The response to an earlier request may have been lost (safety rule 6, learner identity).
        if entry.isLearner, entry.name.isEmpty, member.directory.isBlank,
            !record.departed.contains(where: { $0.id == entry.id })
        {
            let why = "the cluster already lists it as a learner"
            return [.act(.recordLearner(member: name, id: entry.id), because: why)]
        }
        let why = "this unmanaged member is listed with the peer URL of \(name)"
        return [.act(.remove(id: entry.id), because: why)]
    }

    private func promote(_ learner: MemberView, _ findings: inout Findings) -> [Proposal] {
        let name = learner.name
        let others = seen.serving.filter { $0.name != name }.map(\.probe)
        if needsRestartToLoadUsers(learner, others) {
            let why = "\(name) needs a restart to load the cluster's users"
            return [.act(.restart(member: name), because: why)]
        }
        if let since = learner.observed.stalledSince, !hasCaughtUp(learner, with: others),
            elapsed(since: since) >= spec.healing.learnerTimeout
        {
            let why = "learner \(name) has made no progress for \(seconds(since: since))"
            let departure = MemberRemoval(.fellBehind, why, at: seen.now.wall)
            return haltForFailedLearner(timedOut: true)
                + [.act(.markForRemoval(member: name, departure), because: why)]
        }
        let catchUp = "\(name) to catch up"
        guard let since = learner.observed.servingSince, learner.health == .healthy,
            learner.probe.memberID == learner.id
        else {
            guard learner.isRunning else { return [] }
            let why = "\(name) is joining as a learner"
            return [.wait(for: catchUp, because: why, recheckAfter: .milliseconds(200))]
        }
        let trial = min(.seconds(3), spec.healing.unhealthyAfter / 2)
        if elapsed(since: since) < trial {
            let wait = Proposal.wait(
                for: "\(name) to stay healthy for \(trial.text)",
                because: "learner \(name) must stay healthy before it is promoted",
                recheckAfter: min(trial - elapsed(since: since), .seconds(2))
            )
            return [wait]
        }
        let slowest = others.filter { !$0.isLearner }.compactMap(\.appliedIndex).min() ?? 0
        if let own = learner.probe.appliedIndex, slowest - min(own, slowest) > Probe.usualLag {
            let why = "learner \(name) is behind the voters"
            return [.wait(for: catchUp, because: why, recheckAfter: .milliseconds(500))]
        }
        if let hold = holdForQuota(learner) { return [hold] }
        if let shortfall = spec.quotaShortfall(forDatabaseOf: learner.probe.dbSizeInUse) {
            findings.note(.advice, .noSpace, "promoting \(name), but \(shortfall)", member: name)
        }
        let why = "\(name) has caught up and been healthy for \(seconds(since: since))"
        return [.act(.promote(member: name), because: why)]
    }

    /// Some etcd releases reject every user after receiving a snapshot, until they restart
    /// (etcd-io/etcd#13134, #14571). A learner has no clients that would notice the restart.
    private func needsRestartToLoadUsers(_ learner: MemberView, _ others: [Probe]) -> Bool {
        guard learner.owner == .managed, learner.observed.exits.last == nil,
            others.contains(where: \.hasUsers), let own = learner.probe.appliedIndex,
            let newest = others.compactMap(\.appliedIndex).max()
        else { return false }
        // At a lower applied index, the snapshot has not arrived yet.
        return own > 0 && own >= newest / 2
    }

    /// In an idle cluster, a learner that has everything makes no progress either.
    private func hasCaughtUp(_ learner: MemberView, with others: [Probe]) -> Bool {
        guard learner.health == .healthy, let own = learner.probe.appliedIndex,
            let newest = others.compactMap(\.appliedIndex).max()
        else { return false }
        return own >= newest
    }
}
