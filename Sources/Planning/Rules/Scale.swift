import ClusterAPI

/// As many members as `spec.replicas` says, one step at a time. Replaced members come back this way
/// too.
func scale(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped,
        seen.spec.replicas > 0
    else { return nil }
    let staying = record.staying
    let wanted = seen.wanted(record)
    if staying.count == wanted { return nil }
    // What is wanted may have changed since the last one joined or left for it.
    if seen.surges(record), let plan = beginRollOut(record, seen) { return plan }
    guard let electorate = Electorate(seen), electorate.hasQuorum else { return nil }
    let isSurge = staying.count == seen.spec.replicas
    if isSurge, let why = seen.hindranceToSurge(record, findings) {
        findings.note(.underway, "RolloutHeld", "\(record.progressOfRollout); \(why)")
        return nil
    }
    return staying.count < wanted
        ? grow(staying, record, seen, &findings)
        : shrink(staying, electorate, record, seen, &findings)
}

private func grow(
    _ staying: [ClusterRecord.Member],
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    // One learner at a time, and nobody comes while somebody goes.
    guard staying.allSatisfy(\.isVoter), seen.leaving(record).isEmpty else { return nil }
    if let lack = seen.lacksRoomForNext(in: record) {
        findings.note(.degraded, "DiskPressure", "cannot add a member: \(lack)")
        return nil
    }
    let why =
        staying.count < seen.spec.replicas
        ? "spec.replicas is \(seen.spec.replicas), and the cluster has "
            + "\(counted(staying.count, "member"))"
        : "\(record.progressOfRollout); a new member is added before an old one is removed"
    return .act([.enlist], because: why, .recovering)
}

/// What a cluster loses with a member, the least first.
private enum Worth: Comparable {
    /// It is stopped, hangs, has no vote, or holds something else.
    case down
    /// It has failed its last probe, as any member does during an election.
    case doubtful
    /// Somebody else runs it.
    case adopted
    /// It is not launched as is wanted by now.
    case outdated
    case wanted
}

/// Who is worth least goes first, then whoever does not lead, from the highest ordinal down (safety
/// rule 18).
private func shrink(
    _ staying: [ClusterRecord.Member],
    _ electorate: Electorate,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    guard seen.leaving(record).isEmpty else { return nil }
    func isWell(_ member: ClusterRecord.Member) -> Bool {
        let isHealthy = member.id.map { electorate.healthy.contains($0) } ?? false
        return isHealthy && member.isVoter && findings.losses[member.name] == nil
    }
    func worth(_ member: ClusterRecord.Member) -> Worth {
        guard isWell(member) else {
            return seen.mayServe(member) && findings.losses[member.name] == nil ? .doubtful : .down
        }
        if member.adopted != nil { return .adopted }
        return record.isOutdated(member) ? .outdated : .wanted
    }
    func rank(_ member: ClusterRecord.Member) -> (Worth, Int, Int) {
        let leads = member.id != nil && seen.leaderID == member.id
        return (worth(member), leads ? 1 : 0, -member.ordinal)
    }
    guard let member = staying.min(by: { rank($0) < rank($1) }) else { return nil }
    guard electorate.canLose(member.id ?? "") else {
        findings.note(
            .degraded,
            "ScaleHeld",
            "cannot scale down: \(electorate.healthy.count) of \(electorate.voters.count) voters "
                + "are healthy, and the remaining voters would have no quorum"
        )
        return nil
    }
    if record.isOutdated(member) {
        let mute = Set(findings.losses.keys).union(isWell(member) ? [] : [member.name])
        if let plan = compareBeforeLeaving(record, seen, except: mute) { return plan }
    }
    let why =
        if member.adopted != nil {
            "\(record.progressOfRollout)"
        } else if record.isOutdated(member), !staying.allSatisfy(record.isOutdated) {
            "a new member has replaced \(member.name)"
        } else {
            "spec.replicas is \(seen.spec.replicas)"
        }
    return .act(
        [.retire(member: member.name, Departure(.scaledDown, why, at: seen.now.wall))],
        because: why,
        .recovering
    )
}

/// Nobody leaves for another before the data of both was seen to be equal; of one that does not
/// serve, that of the others.
private func compareBeforeLeaving(
    _ record: ClusterRecord,
    _ seen: Observation,
    except mute: Set<String>
) -> Plan? {
    let successors = record.staying.filter { !record.isOutdated($0) }
    let since = successors.compactMap { seen.member($0.name)?.servingSince }.max()
    return compare(since: since ?? .zero, record, seen, except: mute)
}

extension Observation {
    /// How many members there shall be now: as many as the spec says, and one more while members
    /// are changed for others and none is there yet to take the place of an old one.
    func wanted(_ record: ClusterRecord) -> Int {
        guard surges(record) else { return spec.replicas }
        let staying = record.staying
        let isSpareReady = staying.count > spec.replicas && staying.allSatisfy(\.isVoter)
        return isSpareReady ? spec.replicas : spec.replicas + 1
    }
}
