import ClusterAPI

/// Whose files and processes these are. A member with something foreign is blocked; a cluster in
/// which a quorum answers with a foreign cluster id is.
func identify(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record else { return nil }
    var foreign: [String] = []
    for member in seen.members {
        if case .foreign(let why) = member.directory {
            findings.block(member.name, "ForeignData", "\(member.name): \(why)")
        }
        if case .misplaced(let owner) = member.directory {
            let why = "the directory at \(member.name)'s path belongs to \(owner)"
            findings.block(member.name, "ForeignData", why)
        }
        if case .unknown(let why) = member.directory, member.isRunning {
            let message = "\(member.name) is running but could not be restarted if it exits: \(why)"
            findings.note(.degraded, "DirectoryUnknown", message, member: member.name)
        } else if case .unknown(let why) = member.directory {
            findings.block(member.name, "DirectoryUnknown", "\(member.name): \(why)")
        }
        if case .foreign(let why) = member.process {
            findings.block(member.name, "ForeignProcess", "\(member.name): \(why)")
        }
        if let clusterID = member.probe.clusterID, clusterID != record.clusterID {
            foreign.append(member.name)
            findings.block(
                member.name,
                "ForeignCluster",
                "\(member.name) reports cluster ID \(clusterID), expected \(record.clusterID)"
            )
        }
    }
    for (member, observed) in zip(record.members, seen.members) {
        guard let id = member.id, let answered = observed.probe.memberID, answered != id else {
            continue
        }
        findings.block(
            member.name,
            "ForeignMember",
            "\(member.name) reports member ID \(answered), expected \(id)"
        )
    }
    compareWithMemberList(record, seen, &findings)
    noteStrangers(record, seen, &findings)
    guard foreign.count > record.members.count / 2 else { return nil }
    return .refuse(
        "ForeignCluster",
        because: "the cluster ID reported by \(foreign.joined(separator: ", ")) does not match the "
            + "cluster record"
    )
}

/// A member that somebody removed from the cluster must not be started again: its peers would
/// turn it away, and the list is the truth.
private func compareWithMemberList(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) {
    guard let list = seen.memberList, list.clusterID == record.clusterID,
        record.phase == .bootstrapped
    else { return }
    for member in record.members where member.departure == nil {
        guard let id = member.id, list.entry(id) == nil else { continue }
        findings.remove(
            member.name,
            "\(member.name) (\(id)) is not in the cluster's member list: it was removed outside "
                + "the operator"
        )
    }
}

/// Members that the operator does not run are left to whoever has added them. Where nobody leads,
/// one that never started may be the reason.
private func noteStrangers(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) {
    guard let list = seen.memberList ?? seen.leaderlessList, list.clusterID == record.clusterID,
        record.phase == .bootstrapped
    else { return }
    for entry in record.unknown(on: list) {
        let who = ([entry.id, entry.name].filter { !$0.isEmpty }).joined(separator: " ")
        var message = "the cluster has unmanaged member \(who)"
        if seen.memberList == nil, !entry.isLearner, entry.name.isEmpty {
            let place = entry.peerURLs.joined(separator: ", ")
            message +=
                ", which never started, and no leader can be elected without its vote: start it at "
                + "\(place), or it counts as lost \(seen.spec.healing.replaceAfter.text) after it "
                + "was added"
        }
        findings.note(.degraded, "UnknownMember", message)
    }
}
