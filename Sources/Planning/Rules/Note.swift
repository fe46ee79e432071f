import ClusterAPI

/// What the user should know and what no rule below changes: an unmet spec, a lost file.
func note(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    if let rejected = seen.rejected {
        findings.note(
            .unmet,
            "SpecRejected",
            "the last accepted spec stays in force: \(rejected)"
        )
    }
    guard case .read(let record) = seen.record else { return nil }
    for member in seen.membersWithoutFiles {
        let what =
            member.directory == .intact
            ? "its database is gone: stop whatever deletes files; its log may not be enough to "
                + "start it again"
            : "its files are gone: stop whatever deletes them; it is not started again as it is"
        findings.note(
            .degraded,
            "DataVanished",
            "\(member.name) runs and \(what)",
            member: member.name
        )
    }
    if let stray = seen.strays.first {
        // It may answer clients, or others of its cluster, with what is long past.
        let what = "data that no member has is in use: \(stray)"
        findings.note(.degraded, "ForeignProcess", "\(what); end it, or look into a copy elsewhere")
    }
    // A plan that nothing follows yet is made anew.
    if record.phase == .planned { return nil }
    if let restore = seen.spec.restore, record.ignores(restore) {
        let what = "restore \(restore.id) was carried out, and spec.restore has changed since"
        findings.note(.unmet, "RestoreIgnored", "\(what): give it another id")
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
        findings.note(.underway, "Replacing", "\(leaving.name) leaves, and another follows it")
    } else if record.isSuccessor(next), voters < wanted {
        let name = joining?.name ?? "another"
        findings.note(.underway, "Replacing", "\(name) takes the place of a member that has left")
    } else {
        let state =
            if let leaving {
                "\(leaving.name) leaves"
            } else if let joining {
                "\(joining.name) joins"
            } else {
                "there \(voters == 1 ? "is" : "are") \(voters)"
            }
        findings.note(.underway, scaling, "spec.replicas is \(wanted), and \(state)")
    }
}
