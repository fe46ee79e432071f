import ClusterAPI

/// What is done for a cluster that is well: its members give back what they do not use when the
/// schedule says so, and their data is compared now and then.
func maintain(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped,
        let electorate = Electorate(seen), electorate.isWhole, seen.alarms.isEmpty,
        record.members.allSatisfy(\.isVoter)
    else { return nil }
    let (due, lack) = seen.thoseWithRoom(
        among: record.members.filter { seen.defragmentDue.contains($0.name) }
    )
    if let lack { findings.note(.degraded, "DiskPressure", lack) }
    if var plan = defragment(due, electorate, record, seen, "scheduled defragmentation is due") {
        plan.phase = .running
        return plan
    }
    let interval = seen.spec.maintenance.hashCheck
    guard electorate.voters.count > 1, interval > .zero else { return nil }
    // Files can be damaged while a member is down, and it would serve them until the next check.
    let started = seen.members.first { member in
        if case .running(_, let since) = member.process { since > seen.comparedAt } else { false }
    }
    if let started {
        let why = "\(started.name) has started since the last hash check"
        return .act([.compareHashes], because: why, .running)
    }
    guard seen.now.monotonic - seen.comparedAt >= interval else { return nil }
    return .act([.compareHashes], because: "the periodic hash check is due", .running)
}

extension ClusterSpec.Defragment {
    /// Whether rewriting this member's database pays.
    package func pays(_ probe: Probe) -> Bool {
        guard let size = probe.dbSize, let used = probe.dbSizeInUse, size > 0 else { return false }
        let free = size - used
        return free > freeSpaceAbove.bytes && Double(free) / Double(size) > ratioAbove
    }
}
