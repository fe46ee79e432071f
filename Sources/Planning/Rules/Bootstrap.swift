import ClusterAPI

/// From nothing to a cluster that has served once (safety rule 11).
func bootstrap(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    switch seen.record {
    case .unusable(let why): return .refuse("RecordUnusable", because: why)
    case .absent: return create(seen, &findings)
    case .read(let record):
        switch record.phase {
        case .bootstrapped: return nil
        case .planned: return begin(record, seen, &findings)
        case .started: return finish(record, seen, &findings)
        }
    }
}

/// A new cluster needs a name that nothing on this machine has ever been written under.
private func create(_ seen: Observation, _ findings: inout Findings) -> Plan {
    if let rebuilt = seen.rebuilt {
        return .act(
            [.adoptRecord(rebuilt)],
            because: "cluster.json is missing, and the member directories agree on its contents",
            .recovering
        )
    }
    guard seen.leftovers.isEmpty else {
        let message =
            "cannot bootstrap: the cluster record is missing, but "
            + "\(seen.leftovers.joined(separator: ", ")); an empty cluster could lose data. "
            + "Restore cluster.json (check that the volume is mounted), or move those files away "
            + "if the data is not needed"
        findings.note(.degraded, "BootstrapRefused", message)
        return .refuse("BootstrapRefused", because: message)
    }
    guard seen.missing == nil else {
        return .refuse(
            "NotDeclared",
            because: "no spec file declares the cluster, and it was never created",
            .pending
        )
    }
    guard seen.spec.replicas > 0 else {
        return Plan(
            reason: "spec.replicas is 0 and the cluster was never created",
            phase: .hibernated,
            recheckAfter: .seconds(10)
        )
    }
    if let endpoint = seen.spec.adopt { return adopt(endpoint) }
    return .act(
        [.allocate(members: seen.spec.replicas)],
        because: "the cluster is new",
        .bootstrapping
    )
}

/// A cluster that somebody else has started becomes ours as it is; `scale` changes its members for
/// others then.
private func adopt(_ endpoint: String) -> Plan {
    .act([.adopt(from: endpoint)], because: "spec.adopt is set", .bootstrapping)
}

private func begin(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan {
    if let endpoint = seen.spec.adopt { return adopt(endpoint) }
    let isChanged =
        record.members.count != seen.spec.replicas
        || !SpecDifference.all(of: record, to: seen.spec).isEmpty
    if isChanged {
        // Nothing holds on to what was planned.
        return .act(
            [.allocate(members: seen.spec.replicas)],
            because: "the spec changed before any member was started",
            .bootstrapping
        )
    }
    for member in seen.members where member.directory != .empty && member.directory != .gone {
        findings.block(
            member.name,
            "BootstrapRefused",
            "cannot bootstrap: \(member.name) was never started, but its directory is not empty"
        )
    }
    for member in seen.members where member.isRunning {
        findings.block(
            member.name,
            "BootstrapRefused",
            "cannot bootstrap: \(member.name) was never started, but a process is running for it"
        )
    }
    if let refusal = findings.refusal() { return refusal }
    if let wanted = wantedRestore(seen) {
        let failure = seen.prepared.flatMap { $0.answers(wanted) ? $0.failure : nil }
        return beginRestore(wanted, record, seen, &findings)
            ?? .wait(
                for: "the cluster's initial data",
                because: failure
                    ?? (wanted.id == formerLife
                        ? "the backup store may hold backups of an earlier cluster with this name"
                        : "spec.restore names a backup"),
                .bootstrapping
            )
    }
    return .act(
        [.begin] + record.members.map { .start(member: $0.name, as: .new) },
        because: "the cluster is new",
        .bootstrapping
    )
}

private func finish(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    let logsInPlace = seen.members.allSatisfy { $0.directory == .intact }
    let serving = seen.serving.count
    if logsInPlace, serving > record.members.count / 2, findings.blocked.isEmpty,
        seen.memberList?.clusterID == record.clusterID
    {
        return .act(
            [.markBootstrapped],
            because:
                "\(serving) of \(record.members.count) members are healthy, and every member has a "
                + "WAL",
            .bootstrapping
        )
    }
    if var plan = startStopped(record, seen, &findings) ?? repair(seen, &findings) {
        plan.phase = .bootstrapping
        return plan
    }
    if let why = reasonToSeedNobody(record, seen) {
        return .act([.markBootstrapped], because: why, .bootstrapping)
    }
    // One that has to wait for its next start, or must not start, keeps nobody from being helped.
    if let plan = unhang(seen, &findings) { return plan }
    if var plan = findings.nextStart {
        plan.phase = .bootstrapping
        return plan
    }
    if let refusal = findings.refusal() { return refusal }
    return .wait(
        for: "the members to form a cluster",
        because: "\(serving) of \(record.members.count) members are healthy",
        .bootstrapping,
        recheckAfter: .milliseconds(200)
    )
}

/// Why it goes on without some of the first logs; nil while it does not. Whoever has none was
/// launched and has lost it: the machine went down before it was on disk. From now on nobody is
/// seeded, so that they are like anybody whose data is lost.
private func reasonToSeedNobody(_ record: ClusterRecord, _ seen: Observation) -> String? {
    let isAccountedFor = record.members.allSatisfy { member in
        guard let observed = seen.member(member.name) else { return false }
        return observed.directory == .intact || member.launched && observed.hasLostData
    }
    guard isAccountedFor else { return nil }
    if Electorate(seen)?.hasQuorum == true {
        return "\(seen.serving.count) of \(record.members.count) members are healthy; members that "
            + "lost their data will be replaced"
    }
    // The others can never be a quorum. The record may only have forgotten that they served, and if
    // they have not, what one of them has is as good as nothing: `quorumLost` may go on from that.
    guard isLost(record, seen), seen.members.contains(where: { $0.directory == .intact }) else {
        return nil
    }
    return "a majority of the members lost their WAL during bootstrap; the cluster may have "
        + "accepted writes, so it is treated as bootstrapped"
}
