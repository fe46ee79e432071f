import ClusterAPI

/// What the user should know and what no rule below changes: an unmet spec, a lost file.
func note(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    if let rejected = seen.rejected {
        findings.note(
            .unmet,
            "SpecRejected",
            "spec rejected, the last accepted spec stays in effect: \(rejected)"
        )
    }
    guard case .read(let record) = seen.record else { return nil }
    for member in seen.membersWithoutFiles {
        let what =
            member.directory == .intact
            ? "its database file was deleted: stop whatever is deleting files; its WAL may not be "
                + "enough to restart it"
            : "its data files were deleted: stop whatever is deleting them; it cannot be restarted "
                + "without them"
        findings.note(
            .degraded,
            "DataVanished",
            "\(member.name) is running, but \(what)",
            member: member.name
        )
    }
    if let stray = seen.strays.first {
        // It may answer clients, or others of its cluster, with what is long past.
        let what = "a data directory that belongs to no current member is in use: \(stray)"
        findings.note(
            .degraded,
            "ForeignProcess",
            "\(what); stop that process, or run it on a copy elsewhere"
        )
    }
    // A plan that nothing follows yet is made anew.
    if record.phase == .planned { return nil }
    if let restore = seen.spec.restore, record.ignores(restore) {
        let what = "spec.restore has changed, but restore \(restore.id) has already run"
        findings.note(
            .unmet,
            "RestoreIgnored",
            "\(what): set a new spec.restore.id to restore again"
        )
    }
    noteLeadership(seen, &findings)
    noteDiskPressure(record, seen, &findings)
    noteScaling(record, seen, &findings)
    noteRollout(record, seen, &findings)
    return nil
}

extension Observation {
    /// Those that run on with files that were deleted below them: what they hold ends with them.
    var membersWithoutFiles: [MemberObservation] {
        guard case .read(let record) = record else { return [] }
        return members.filter { $0.runsWithoutFiles && record.member($0.name)?.hasLog == true }
    }
}

/// The word for more or fewer members, in notes and conditions.
let scaling = "Scaling"

/// There are not yet as many voters as there shall be.
private func noteScaling(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) {
    let voters = record.staying.count(where: \.isVoter)
    let wanted = seen.spec.replicas
    // Who joins or leaves in a roll-out is told of there.
    guard record.phase == .bootstrapped, wanted > 0, !seen.surges(record),
        voters != wanted || record.members.count != voters
    else { return }
    let leaving = record.members.first { $0.departure != nil }
    let joining = record.staying.first { !$0.isVoter }
    let next = joining?.ordinal ?? record.nextOrdinal
    if let leaving, leaving.departure?.isFinal == true {
        findings.note(
            .underway,
            "Replacing",
            "removing \(leaving.name); a new member will replace it"
        )
    } else if record.isSuccessor(next), voters < wanted {
        let name = joining?.name ?? "a new member"
        findings.note(.underway, "Replacing", "\(name) is replacing a removed member")
    } else {
        let state =
            if let leaving {
                "\(leaving.name) is being removed"
            } else if let joining {
                "\(joining.name) is joining"
            } else {
                "the cluster has \(counted(voters, "voter"))"
            }
        findings.note(.underway, scaling, "spec.replicas is \(wanted), and \(state)")
    }
}
