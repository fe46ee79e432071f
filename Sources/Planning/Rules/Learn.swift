import ClusterAPI

/// Brings members that join to the point where they vote, or gives them up. There is one at a time:
/// etcd allows one learner.
func learn(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped,
        let list = seen.memberList, Electorate(seen)?.hasQuorum == true
    else { return nil }
    guard let member = record.staying.first(where: { !$0.isVoter }),
        findings.blocked[member.name] == nil
    else { return nil }
    guard let id = member.id else { return add(member, list, record, seen, &findings) }
    guard let entry = list.entry(id) else { return nil }
    guard entry.isLearner else {
        return .act(
            [.admit(member: member.name)],
            because: "the cluster lists \(member.name) as a voter",
            .recovering
        )
    }
    return promote(member, id, record, seen, &findings)
}

private func add(
    _ member: ClusterRecord.Member,
    _ list: MemberList,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    guard let entry = list.entry(listeningOn: member.peerURL) else {
        if let other = record.unknown(on: list).first(where: \.isLearner) {
            findings.note(
                .degraded,
                "LearnerInTheWay",
                "cannot add \(member.name): the cluster already has unmanaged learner \(other.id); "
                    + "promote it (`etcdctl member promote \(other.id)`) or remove it"
            )
        }
        return .act(
            [.addLearner(member: member.name)],
            because: "\(member.name) is not in the member list yet",
            .recovering
        )
    }
    if let owner = record.members.first(where: { $0.id == entry.id }) {
        findings.note(
            .degraded,
            "AddressTaken",
            "cannot add \(member.name): \(owner.name) is listed with its peer URL; reset the peer "
                + "URL of \(owner.name) (`etcdctl member update`)"
        )
        return nil
    }
    // The answer to our own request may have been lost (safety rule 6).
    let isOld = record.departed.contains { $0.id == entry.id }
    let directory = seen.member(member.name)?.directory
    let isUnused = directory == .gone || directory == .empty
    if entry.isLearner, entry.name.isEmpty, !isOld, isUnused {
        return .act(
            [.adoptLearner(member: member.name, id: entry.id)],
            because: "the cluster already lists it as a learner",
            .recovering
        )
    }
    return .act(
        [.remove(id: entry.id)],
        because: "this unmanaged member is listed with the peer URL of \(member.name)",
        .recovering
    )
}

private func promote(
    _ member: ClusterRecord.Member,
    _ id: String,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    guard let observed = seen.member(member.name) else { return nil }
    if seen.forgetsUsers(observed) {
        return .act(
            [.restart(member: member.name)],
            because: "\(member.name) needs a restart to load the cluster's users",
            .recovering
        )
    }
    if let since = observed.stalledSince, !seen.hasCaughtUp(observed),
        seen.now.monotonic - since >= seen.spec.healing.learnerTimeout
    {
        if let plan = haltAtJoiner(record, seen, isLate: true) { return plan }
        let why = "learner \(member.name) has made no progress for \(seen.seconds(since: since))"
        if let held = seen.tooManyLearners(record) {
            findings.note(.degraded, "ReplacementHeld", "\(why); \(held)", member: member.name)
            return nil
        }
        return .act(
            [.retire(member: member.name, Departure(.fellBehind, why, at: seen.now.wall))],
            because: why,
            .recovering
        )
    }
    guard let since = observed.servingSince, observed.probe.isServing,
        observed.probe.memberID == id
    else {
        return observed.isRunning
            ? .wait(
                for: "\(member.name) to catch up",
                because: "\(member.name) is joining as a learner",
                .recovering,
                recheckAfter: .milliseconds(200)
            ) : nil
    }
    let trial = seen.spec.healing.trial
    let left = trial - (seen.now.monotonic - since)
    guard left <= .zero else {
        return .wait(
            for: "\(member.name) to stay healthy for \(trial.text)",
            because: "learner \(member.name) must stay healthy before it is promoted",
            .recovering,
            recheckAfter: min(left, .seconds(2))
        )
    }
    if let lag = seen.lag(of: observed), lag > maxPromotionLag {
        return .wait(
            for: "\(member.name) to catch up",
            because: "learner \(member.name) is behind the voters",
            .recovering,
            recheckAfter: .milliseconds(500)
        )
    }
    return .act(
        [.promote(member: member.name)],
        because: "\(member.name) has caught up and been healthy for \(seen.seconds(since: since))",
        .recovering
    )
}

/// In log entries; under load, probes never see exactly the same index. etcd's own check accepts a
/// learner that lacks a tenth of the whole log.
private let maxPromotionLag: UInt64 = 5000

extension Observation {
    /// The number of entries that every healthy voter has applied and the learner has not.
    fileprivate func lag(of learner: MemberObservation) -> UInt64? {
        let voters = serving.filter { !$0.probe.isLearner }.compactMap(\.probe.appliedIndex)
        guard let own = learner.probe.appliedIndex, let least = voters.min() else { return nil }
        return least - min(own, least)
    }

    /// Some real etcds refuse every user after they were sent a snapshot, until they start again
    /// (etcd-io/etcd#13134, #14571). Who has no vote yet has no clients either, who would notice.
    fileprivate func forgetsUsers(_ learner: MemberObservation) -> Bool {
        let others = serving.filter { $0.name != learner.name }
        guard learner.isOwn, learner.exits.last == nil, others.contains(where: \.probe.hasUsers),
            let own = learner.probe.appliedIndex,
            let most = others.compactMap(\.probe.appliedIndex).max()
        else { return false }
        // Before that the snapshot is on its way.
        return own > 0 && own >= most / 2
    }

    /// It serves and has all that the others have: there is no progress to be made where nobody
    /// writes.
    fileprivate func hasCaughtUp(_ learner: MemberObservation) -> Bool {
        let others = serving.filter { $0.name != learner.name }.compactMap(\.probe.appliedIndex)
        guard learner.probe.isServing, let own = learner.probe.appliedIndex, let most = others.max()
        else { return false }
        return own >= most
    }
}

extension ClusterSpec.Healing {
    /// How long a learner must be healthy before it is promoted (safety rule 17).
    var trial: Duration { min(.seconds(3), unhealthyAfter / 2) }
}
