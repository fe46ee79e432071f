import ClusterAPI

/// The data of a majority is lost for good: no start and no member change can help.
///
/// Only directories that are damaged or gone count as lost (safety rule 5); while one cannot be
/// read, nobody knows.
func quorumLost(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped else { return nil }
    let voters = presumedVoters(record, seen)
    let lost = voters.filter { seen.member($0.name)?.hasLostData == true }
    if lost.count == voters.count, let plan = leftToStrangers(record, lost, &findings) {
        return plan
    }
    guard isLost(record, seen) else {
        return awaitStranger(record, seen, &findings) ?? stranded(record, lost, seen, &findings)
            ?? deserted(record, seen, &findings)
    }
    let names = lost.map(\.name).joined(separator: ", ")
    let absent = (record.strangers ?? []).filter { !$0.hasStarted }.map(\.id)
    var facts: [String] = []
    if !lost.isEmpty {
        facts.append("the data of \(lost.count) of \(voters.count) voters is lost (\(names))")
    }
    if !absent.isEmpty {
        facts.append("unmanaged voters never started (\(absent.joined(separator: ", ")))")
    }
    if facts.isEmpty {
        // Ours are only cut off for a moment, maybe.
        guard seen.isLeaderless(record) else { return nil }
        facts.append("unmanaged voters are considered lost")
    }
    let what = facts.joined(separator: ", and ")
    if let unknown = seen.uncertain {
        let why = "\(what), and the state of \(unknown.name)'s data is unknown"
        findings.note(.degraded, "QuorumUnknown", why)
        return .refuse("QuorumUnknown", because: why)
    }
    // Also where it has missed a probe, or nobody knows yet whether it only starts.
    if let last = seen.membersWithoutFiles.first ?? seen.members.first(where: \.lacksDatabase) {
        // A recovery would begin with its end.
        let why =
            "\(what), and \(last.name) holds the remaining data in files that were deleted while "
            + "it was running: save it before the process exits (`etcdctl snapshot save`; for "
            + "real etcd, copy the deleted `db` from /proc/\(last.processID ?? 0)/fd) and set "
            + "spec.restore.from.file to the copy"
        return .refuse("DataVanished", because: why)
    }
    guard lost.count < voters.count else {
        if let wanted = wantedRestore(seen) {
            findings.note(.degraded, "EverythingLost", what)
            return .wait(for: "the backup for restore \(wanted.id)", because: what, .recovering)
        }
        if let left = rescue(record, seen)?.left {
            findings.note(.degraded, "EverythingLost", what)
            return .wait(
                for: "the lost data to reappear (\(left.components.seconds)s until the latest "
                    + "backup is restored)",
                because: what,
                .recovering,
                recheckAfter: min(left, .seconds(2))
            )
        }
        if let copy = seen.copyOfLearner(record) {
            let why =
                "\(what). Learner \(copy) has a copy that may be incomplete: to recover from it, "
                + "set \(record.consentText)"
            guard record.hasConsent else {
                return .refuse("QuorumLost", because: why)
            }
            return .act([.beginRecovery], because: why, .recovering)
        }
        let way =
            seen.backups?.last.map { backup in
                "restore backup \(backup.name) with `etcd-operator restore "
                    + "\(record.cluster.argument)`"
            } ?? "name a backup in spec.restore"
        let why =
            "\(what), so no member is left to recover from. The operator does not start an empty "
            + "cluster, which would look healthy: put the data back, \(way), or delete and "
            + "recreate the cluster"
        findings.note(.degraded, "EverythingLost", why)
        return .refuse("EverythingLost", because: why)
    }
    let policy = seen.spec.healing.quorumLoss.policy
    let why = "\(what), and the remaining voters cannot form a quorum"
    findings.note(.degraded, "QuorumLost", why)
    if record.isAdopting {
        // What was acknowledged may be known to them alone, and they cannot be read at rest.
        let what = "adoption is incomplete, so save a snapshot of each remaining member "
        return .refuse("QuorumLost", because: "\(why); \(what)(`etcdctl snapshot save`)")
    }
    if let stranger = record.startedStrangers.first, !record.hasConsent {
        let way =
            seen.strangerProbes[stranger.id] == nil
            ? "restart it, or to recover without it, set \(record.consentText)"
            : "save a snapshot of it (`etcdctl snapshot save`) and set spec.restore.from.file to "
                + "that file"
        return .refuse(
            "QuorumLost",
            because: "\(why). Unmanaged voter \(stranger.summary) may have newer data: "
                + way
        )
    }
    switch policy {
    case .never:
        return .refuse("QuorumLost", because: "\(why); spec.healing.quorumLoss.policy is Never")
    case .manual where !record.hasConsent:
        return .refuse(
            "QuorumLost",
            because:
                "\(why). To recover the cluster from the most up-to-date surviving member, set "
                + record.consentText
        )
    case .manual, .automatic:
        let lasting = seen.now.monotonic - (seen.quorumLostSince ?? seen.now.monotonic)
        let left = seen.spec.healing.quorumLoss.after - lasting
        guard policy == .manual || left <= .zero else {
            return .wait(
                for:
                    "the lost data to reappear (\(left.components.seconds)s until recovery begins)",
                because: why,
                .recovering,
                recheckAfter: min(left, .seconds(2))
            )
        }
        return .act([.beginRecovery], because: why, .recovering)
    }
}

/// Of all that was here nothing is left, and somebody else's members may have it, or even serve.
private func leftToStrangers(
    _ record: ClusterRecord,
    _ lost: [ClusterRecord.Member],
    _ findings: inout Findings
) -> Plan? {
    let strangers = record.startedStrangers
    guard !lost.isEmpty, !record.hasConsent, !strangers.isEmpty else { return nil }
    let names = lost.map(\.name).joined(separator: ", ")
    let others = strangers.map(\.summary).joined(separator: ", ")
    let why =
        "the data of \(names) is lost, but unmanaged voters may have all of it (\(others)): save a "
        + "snapshot of each (`etcdctl snapshot save`), stop them, set spec.restore.from.file to "
        + "the snapshot with the highest revision, and set \(record.consentText)"
    findings.note(.degraded, "EverythingLost", why)
    return .refuse("EverythingLost", because: why)
}

/// All members of ours that are left know no leader, and wait for one of somebody else's that does
/// not answer.
private func awaitStranger(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    let silent = record.startedStrangers.first { seen.strangerProbes[$0.id] == nil }
    let voters = presumedVoters(record, seen)
    let kept = voters.count { seen.member($0.name)?.hasLostData != true }
    let count = voters.count + (record.strangers?.count ?? 0)
    guard let silent, kept < count / 2 + 1, seen.isLeaderless(record) else { return nil }
    let why =
        "the cluster has no leader, and unmanaged voter \(silent.summary) is not responding: "
        + "restart it, or to recover without it, set \(record.consentText)"
    findings.note(.degraded, "QuorumLost", why)
    return .refuse("QuorumLost", because: why)
}

/// In the middle of a takeover some of ours have lost their data, and those of somebody else's that
/// would make up for it have not answered for long. Nobody but their owner can start them.
private func stranded(
    _ record: ClusterRecord,
    _ lost: [ClusterRecord.Member],
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    guard record.isAdopting, !lost.isEmpty, Electorate(seen)?.hasQuorum != true else { return nil }
    let silent = record.voters.filter { voter in
        guard voter.adopted != nil, let since = seen.member(voter.name)?.failingSince else {
            return false
        }
        return seen.now.monotonic - since >= seen.spec.healing.replaceAfter
    }
    let count = record.voters.count
    guard !silent.isEmpty, count - lost.count - silent.count < count / 2 + 1 else { return nil }
    let names = silent.map(\.name).joined(separator: ", ")
    let why =
        "the data of \(lost.map(\.name).joined(separator: ", ")) is lost, and original members of "
        + "the adopted cluster are not responding (\(names)): restart them, or save snapshots of "
        + "the remaining members"
    findings.note(.degraded, "QuorumLost", why)
    return .refuse("QuorumLost", because: why)
}

/// At the end of a takeover the last of two has ended before it had written down that the other's
/// removal is decided, and asks for the vote of one that nobody but its owner can start.
private func deserted(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    let staying = record.staying.filter(\.isVoter).compactMap { seen.member($0.name) }
    guard staying.count == 1, let last = staying.first, last.probe.verdict == .noLeader,
        last.hangs(in: seen),
        let leaver = record.members.first(where: { $0.adopted != nil && $0.departure != nil }),
        let gone = seen.member(leaver.name), gone.probe.verdict == .unreachable,
        let since = gone.failingSince, seen.now.monotonic - since >= seen.spec.healing.replaceAfter
    else { return nil }
    let why =
        "\(last.name) needs the vote of \(leaver.name), an original member of the adopted cluster "
        + "that was being removed: restart \(leaver.name); if it exits because it was removed, "
        + "save a snapshot of \(last.name) (`etcdctl snapshot save`) and restore that"
    findings.note(.degraded, "QuorumLost", why)
    return .refuse("QuorumLost", because: why)
}

/// The annotation by which a user agrees to a recovery; its value is the id of the lost cluster, so
/// that it is good for one.
private let consent = "etcd-operator.dev/recover-cluster"

extension ClusterRecord {
    /// A user has agreed to a recovery of this very cluster.
    var hasConsent: Bool { accepted.metadata.annotations[consent] == clusterID }

    /// How that is done.
    var consentText: String { "the annotation \(consent) to \"\(clusterID)\"" }
}

extension Observation {
    /// All voters that are left wait for a leader, and have done so for long.
    fileprivate func isLeaderless(_ record: ClusterRecord) -> Bool {
        let left = presumedVoters(record, self).compactMap { member($0.name) }
            .filter { !$0.hasLostData }
        return !left.isEmpty
            && left.allSatisfy { $0.probe.verdict == .noLeader && $0.hangs(in: self) }
    }

    /// The name of a member that was joining, if its data is there.
    fileprivate func copyOfLearner(_ record: ClusterRecord) -> String? {
        record.staying.first { joiner in
            !joiner.isVoter && joiner.hasLog && member(joiner.name)?.directory == .intact
        }?.name
    }
}

extension MemberObservation {
    /// It does not run, and its data is known to be damaged or gone.
    package var hasLostData: Bool {
        guard !isRunning else { return false }
        return switch directory {
        case .damaged, .gone, .empty: true
        case .intact, .foreign, .unknown, .misplaced, .aside: false
        }
    }
}
