import ClusterAPI

/// `down` and `replicas: 0` are wanted states, not accidents: they outrank restarts and health
/// (safety rule 14).
func stopOrHibernate(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record else { return nil }
    let reason: String
    let phase: Plan.Phase
    if record.desired == .down {
        reason =
            "the cluster was stopped with `etcd-operator down`; `etcd-operator up` starts it again"
        phase = .stopped
    } else if seen.spec.replicas == 0, record.isAdopting {
        let why =
            "cannot scale to 0 during adoption: the operator cannot stop the cluster's original "
            + "members"
        findings.note(.unmet, adopting, why)
        return nil
    } else if seen.spec.replicas == 0 {
        reason = "spec.replicas is 0; the data is kept"
        phase = .hibernated
    } else {
        return nil
    }
    if let stop = nextStop(record, seen) { return .act([stop], because: reason, .stopping) }
    if let held = heldData(seen) { return .refuse("ForeignProcess", because: held, .stopping) }
    return Plan(reason: reason, phase: phase, recheckAfter: .seconds(10))
}

/// Which member's data is not at rest, since somebody else uses it or its own process does not end;
/// nil when none is.
func heldData(_ seen: Observation) -> String? {
    for member in seen.members {
        if case .foreign(let why) = member.process { return "\(member.name): \(why)" }
        if member.isRunning, member.defiesItsEnd(at: seen.now) {
            return "\(member.name)'s process has not exited after SIGKILL; check for a hung disk"
        }
    }
    return nil
}

/// What to stop next of a cluster that shall not run; nil when nothing runs that can be. The leader
/// goes last: one that ends while it still has followers first tries to hand its office to one of
/// them.
func nextStop(_ record: ClusterRecord, _ seen: Observation) -> Step? {
    let running = seen.members.filter { member in
        member.isRunning && member.isOwn && !member.defiesItsEnd(at: seen.now)
    }
    guard !running.isEmpty else { return nil }
    let leaders = running.compactMap(\.probe.leaderID)
    let leading = record.members.first { $0.id == leaders.first }?.name
    let others = running.map(\.name).filter { $0 != leading }
    return .stop(members: others.isEmpty ? running.map(\.name) : others)
}
