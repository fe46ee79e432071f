import ClusterAPI

/// Leads members out that have been given up or are not wanted any more: off the cluster's list
/// first, then their processes, then their files, then the record.
func depart(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped else { return nil }
    let leaving = seen.leaving(record)
    let free = leaving.first { Electorate(seen)?.canLose($0) == true }
    guard let member = free ?? leaving.first, let departure = member.departure else { return nil }
    guard let list = seen.memberList, let electorate = Electorate(seen), electorate.hasQuorum else {
        findings.note(
            .degraded,
            "DepartureHeld",
            "cannot remove \(member.name) (\(departure.why)): the cluster has no quorum"
        )
        return nil
    }
    if let entry = list.entry(member.id) ?? list.unnamed(at: member.peerURL) {
        return remove(entry, member, departure, electorate, record, seen, &findings)
    }
    // Who is not ours ends by itself when it is off the list, as every etcd does.
    if let observed = seen.member(member.name), observed.isRunning, observed.isOwn {
        return .act(
            [.stop(members: [member.name])],
            because: "\(member.name) is no longer a member: \(departure.why)",
            .recovering
        )
    }
    if let observed = seen.member(member.name), case .foreign = observed.process { return nil }
    // Its block has told why: nothing is moved that is somebody else's. A link to a disk that is
    // gone goes, and what is on the disk stays.
    if findings.blocked[member.name]?.reason == "ForeignData" { return nil }
    return .act(
        [.trash(member: member.name)],
        because: "\(member.name) is no longer a member: \(departure.why)",
        .recovering
    )
}

private func remove(
    _ entry: MemberList.Entry,
    _ member: ClusterRecord.Member,
    _ departure: Departure,
    _ electorate: Electorate,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    if !departure.isFinal, record.staying.count < seen.spec.replicas {
        return .act(
            [.recall(member: member.name)],
            because: "spec.replicas is now \(seen.spec.replicas)",
            .recovering
        )
    }
    guard electorate.canLose(entry.id) else {
        if !departure.isFinal, let failing = record.failing(seen, findings) {
            // It could not leave before the other is healed, nor the other be replaced before it
            // has left.
            return .act(
                [.recall(member: member.name)],
                because: "\(failing.name) has since failed and will be removed instead",
                .recovering
            )
        }
        let what = "cannot remove \(member.name) (\(departure.why))"
        findings.note(
            .degraded,
            "DepartureHeld",
            "\(what): the remaining voters would have no quorum"
        )
        return nil
    }
    // One at a time (safety rule 13): whoever is on its way back comes first.
    let isMissed = seen.member(member.name)?.probe.isServing == true || seen.mayServe(member)
    if isMissed, seen.isComingBack(exceptFor: member.name) {
        findings.note(
            .underway,
            "DepartureHeld",
            "removal of \(member.name) (\(departure.why)) is waiting for another voter to become "
                + "healthy"
        )
        return nil
    }
    if let handover = handOver(from: entry.id, record, seen) {
        return .act(
            [handover],
            because: "the leader \(member.name) is marked for removal: \(departure.why)",
            .recovering
        )
    }
    return .act([.remove(id: entry.id)], because: departure.why, .recovering)
}

/// The step that takes the office from a leader; nil when it does not lead. It goes to a voter
/// whose disk is fast and that has not lost the office itself, and of those to the one that has
/// applied most.
func handOver(from id: String, _ record: ClusterRecord, _ seen: Observation) -> Step? {
    let serving = seen.serving.filter { !$0.probe.isLearner }
    guard seen.leaderID == id, serving.contains(where: { $0.probe.memberID == id }) else {
        return nil
    }
    let heirs = record.staying.filter { member in
        member.id != id && serving.contains { $0.name == member.name }
    }
    func rank(_ heir: ClusterRecord.Member) -> (Int, Int, UInt64) {
        (
            seen.isSlow(heir.name) ? 0 : 1,
            -seen.leaderLosses.count { $0.member == heir.name },
            seen.member(heir.name)?.probe.appliedIndex ?? 0
        )
    }
    let heir = heirs.max { rank($0) < rank($1) }
    return heir.map { .moveLeader(to: $0.name) }
}

extension Observation {
    /// Who is on the way out. Not one that is off the list already and whose process does not end,
    /// though it was killed: nobody waits for that.
    func leaving(_ record: ClusterRecord) -> [ClusterRecord.Member] {
        record.members.filter { member in
            guard let departure = member.departure else { return false }
            return departure.unlistedAt == nil
                || self.member(member.name)?.defiesItsEnd(at: now) != true
        }
    }
}

extension ClusterRecord {
    /// A member that was to stay, and does not come back by itself.
    fileprivate func failing(_ seen: Observation, _ findings: Findings) -> Member? {
        staying.first { member in
            findings.losses[member.name] != nil || seen.member(member.name)?.hangs(in: seen) == true
        }
    }
}

extension MemberList {
    /// A learner at this address that has never started, added for a member whose id was not yet
    /// written down.
    func unnamed(at peerURL: String) -> Entry? {
        entry(listeningOn: peerURL).flatMap { $0.name.isEmpty ? $0 : nil }
    }
}
