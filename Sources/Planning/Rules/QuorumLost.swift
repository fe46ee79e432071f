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
        facts.append("\(absent.joined(separator: ", ")), which somebody added, never started")
    }
    if facts.isEmpty {
        // Ours are only cut off for a moment, maybe.
        guard seen.isLeaderless(record) else { return nil }
        facts.append("voters that somebody added are given up")
    }
    let what = facts.joined(separator: ", and ")
    if let unknown = seen.uncertain {
        let why = "\(what), and nobody can tell what is in \(unknown.name)'s place"
        findings.note(.degraded, "QuorumUnknown", why)
        return .refuse("QuorumUnknown", because: why)
    }
    // Also where it has missed a probe, or nobody knows yet whether it only starts.
    if let last = seen.membersWithoutFiles.first ?? seen.members.first(where: \.lacksDatabase) {
        // A recovery would begin with its end.
        let why =
            "\(what), and \(last.name) has the rest in files that were deleted while it runs: save "
            + "it before that ends (`etcdctl snapshot save`; of a real etcd copy the deleted `db` "
            + "from /proc/\(last.processID ?? 0)/fd), and name the file in spec.restore"
        return .refuse("DataVanished", because: why)
    }
    guard lost.count < voters.count else {
        if let wanted = wantedRestore(seen) {
            findings.note(.degraded, "EverythingLost", what)
            return .wait(for: "the backup of restore \(wanted.id)", because: what, .recovering)
        }
        if let left = rescue(record, seen)?.left {
            findings.note(.degraded, "EverythingLost", what)
            return .wait(
                for: "the lost data to come back, for another \(left.components.seconds) s; then "
                    + "the last backup takes its place",
                because: what,
                .recovering,
                recheckAfter: min(left, .seconds(2))
            )
        }
        if let copy = seen.copyOfLearner(record) {
            let why =
                "\(what). \(copy), which was joining, has a copy, and nobody can tell whether of "
                + "all: to go on from that, set \(record.consentText)"
            guard record.hasConsent else {
                return .refuse("QuorumLost", because: why)
            }
            return .act([.beginRecovery], because: why, .recovering)
        }
        let way =
            seen.backups?.last.map { backup in
                "go on from backup \(backup.name) with `etcd-operator restore "
                    + "\(record.cluster.argument)`"
            } ?? "name a backup in spec.restore"
        let why =
            "\(what), so there is nothing here to go on from. An empty cluster in its place would "
            + "look like a healthy one: put the data back, \(way), or delete the cluster and "
            + "declare it again"
        findings.note(.degraded, "EverythingLost", why)
        return .refuse("EverythingLost", because: why)
    }
    let policy = seen.spec.healing.quorumLoss.policy
    let why = "\(what), and the others are no quorum"
    findings.note(.degraded, "QuorumLost", why)
    if record.isAdopting {
        // What was acknowledged may be known to them alone, and they cannot be read at rest.
        let what = "and some of these are somebody else's: save what each of them holds "
        return .refuse("QuorumLost", because: "\(why), \(what)(`etcdctl snapshot save`)")
    }
    if let stranger = record.startedStrangers.first, !record.hasConsent {
        let way =
            seen.strangerProbes[stranger.id] == nil
            ? "start it again; or, to go on without it, set \(record.consentText)"
            : "save what it holds (`etcdctl snapshot save`), and name the file in spec.restore"
        return .refuse(
            "QuorumLost",
            because: "\(why). \(stranger.summary), which somebody else has added, may know more: "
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
                "\(why). To have the cluster built anew from the survivor that knows most, set "
                + record.consentText
        )
    case .manual, .automatic:
        let lasting = seen.now.monotonic - (seen.quorumLostSince ?? seen.now.monotonic)
        let left = seen.spec.healing.quorumLoss.after - lasting
        guard policy == .manual || left <= .zero else {
            return .wait(
                for: "the lost data to come back, for another \(left.components.seconds) s",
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
        "the data of \(names) is lost, and what somebody else has added may have all of it "
        + "(\(others)): save what each holds (`etcdctl snapshot save`), stop them, name the file "
        + "with the highest revision in spec.restore, and set \(record.consentText)"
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
        "nobody leads, and \(silent.summary), which somebody else has added, has a vote and does "
        + "not answer: start it again; or, to go on without it, set \(record.consentText)"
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
        "the data of \(lost.map(\.name).joined(separator: ", ")) is lost, and \(names), which "
        + "somebody else runs, does not answer: start it again, or save what the others hold"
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
        "\(last.name) waits for the vote of \(leaver.name), which somebody else runs and which was "
        + "to leave: start that again; if it ends as one that was removed, save what \(last.name) "
        + "holds (`etcdctl snapshot save`) and restore that"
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
