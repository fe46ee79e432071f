import ClusterAPI

/// Carries a recovery through, once it has begun: nothing else is done for the cluster meanwhile.
func recover(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, let recovery = record.recovery else { return nil }
    // Until the new cluster takes the place of the old, nothing of that is changed.
    if recovery.phase != .retiring, let why = objection(recovery, record, seen) {
        return .act([.cancelRecovery], because: why, .recovering)
    }
    if [.salvaging, .building].contains(recovery.phase), record.phase == .bootstrapped,
        let held = heldData(seen)
    {
        // Somebody has started an old member since: what it writes would be in no copy.
        return .act([.cancelRecovery], because: held, .recovering)
    }
    switch recovery.phase {
    case .stopping:
        if let stop = nextStop(record, seen) {
            return .act([stop], because: recovery.why, .recovering)
        }
        if let held = heldData(seen) { return .refuse("ForeignProcess", because: held) }
        if let plan = putBack(seen, &findings) { return plan }
        if let unknown = seen.uncertain {
            let why =
                "cannot select a surviving member: the state of \(unknown.name)'s data is unknown, "
                + "and it may be the most up to date"
            findings.note(.degraded, "QuorumUnknown", why)
            return .refuse("QuorumUnknown", because: why)
        }
        return .act([.chooseSurvivor], because: recovery.why, .recovering)
    case .salvaging: return .act([.salvage], because: recovery.why, .recovering)
    case .building:
        guard let wanted = savedBeyondSurvivor(seen) else {
            return .act([.buildSeed], because: recovery.why, .recovering)
        }
        let known = seen.fetched(for: wanted)
        guard let prepared = known, prepared.failure == nil else {
            let what = "the backed-up changes that the surviving member lacks"
            if let failure = known?.failure {
                findings.note(.degraded, "RestoreFailed", "cannot fetch \(what): \(failure)")
            }
            return .wait(for: what, because: recovery.why, .recovering)
        }
        let why =
            "\(prepared.source) has changes missing from the surviving member, whose data ends at "
            + "revision \(recovery.salvaged?.revision ?? 0) in term "
            + "\(recovery.source?.lastTerm ?? 0)"
        return .act([.beginRestore(prepared)], because: why, .recovering)
    case .retiring:
        // Reported before the last step, so that a crash can repeat the event but not skip it.
        if let loss = record.lastDataLoss, loss.incarnation == record.incarnation {
            let reason = loss.lostRevisions > 0 ? "WritesLost" : "WritesPossiblyLost"
            findings.note(.degraded, reason, loss.summary)
        }
        return .act([.retireOld], because: recovery.why, .recovering)
    }
}

/// Rule 4: what a store has of the cluster and its survivor has not, as the restore that brings it
/// back. Nil where there is nothing, or nobody could get at it for long.
func savedBeyondSurvivor(_ seen: Observation) -> ClusterSpec.Restore? {
    guard case .read(let record) = seen.record, let recovery = record.recovery,
        recovery.phase == .building, recovery.restore == nil, let salvaged = recovery.salvaged,
        record.desired != .deleted, !seen.spec.paused, recovery.failedBuilds == nil,
        let saved = seen.backups?.logEnd(of: record.incarnation)
    else { return nil }
    func isNewer(_ revision: Int64) -> Bool {
        if revision > salvaged.revision { return true }
        // What was read in a later term has all that was committed before it. What the survivor has
        // beyond that was not: it led, or followed one, without a quorum.
        guard let read = seen.backups?.log?.read, let source = recovery.source else { return false }
        return read.term > source.lastTerm && revision >= read.revision
    }
    guard isNewer(saved) else { return nil }
    var restore = ClusterSpec.Restore()
    restore.id = record.rescueID
    restore.backup = "latest"
    let prepared = seen.fetched(for: restore)
    if let prepared, prepared.failure == nil {
        return isNewer(prepared.revision) ? restore : nil
    }
    // Clients wait. What is in the store stays there, and can be had back later as well.
    if let prepared, prepared.failures >= 5 { return nil }
    // Members may take any time to stop, and before nobody could tell that there is more.
    let waited = seen.now.wall.since(salvaged.at ?? recovery.at)
    return waited >= .zero && waited < .seconds(1800) ? restore : nil
}

/// Why what was begun is not wanted any more; nil when it is.
private func objection(
    _ recovery: Recovery,
    _ record: ClusterRecord,
    _ seen: Observation
) -> String? {
    // The survivor's data has proven damaged. A backup may do, which a recovery keeps from being
    // asked for.
    if recovery.restore == nil, recovery.salvaged == nil,
        seen.members.allSatisfy(\.hasLostData)
            // Whoever was joining may have a part of it: that is asked for.
            || !record.hasConsent && isAllLost(record, seen)
    {
        return "every voter has lost its data"
    }
    // One that nothing has ever run in has nothing to go back to.
    if recovery.restore != nil, record.phase != .bootstrapped { return nil }
    // Nobody has asked for a restore that only makes up for lost data.
    guard let restore = recovery.restore, !restore.id.hasPrefix(dataLoss) else {
        // Rule 14: that outranks what the operator does by itself. If it is still lost when the
        // members may run again, this begins anew.
        if record.desired == .down { return "the cluster was stopped with `etcd-operator down`" }
        if seen.spec.replicas == 0 { return "spec.replicas is 0" }
        return isLost(record, seen) ? nil : "a majority of the voters have their data again"
    }
    return seen.spec.restore?.id == restore.id
        ? nil : "restore \(restore.id) was removed from spec.restore"
}

/// No voter has its data any more, nor has anybody else.
func isAllLost(_ record: ClusterRecord, _ seen: Observation) -> Bool {
    (record.startedStrangers.isEmpty || record.hasConsent)
        && presumedVoters(record, seen).allSatisfy { seen.member($0.name)?.hasLostData == true }
}

/// The voters that are left with their data are no quorum, and none serves.
package func isLost(_ record: ClusterRecord, _ seen: Observation) -> Bool {
    // The record may be behind: whoever was removed by hand is not missed.
    if Electorate(seen)?.hasQuorum == true { return false }
    let strangers = record.strangers ?? []
    // Whoever serves has a quorum behind it, and not all of that may be within our reach.
    if !strangers.isEmpty, seen.memberList != nil { return false }
    let voters = presumedVoters(record, seen)
    let kept = voters.filter { seen.member($0.name)?.hasLostData != true }
    // Of those that do not answer a user may know better what has become.
    let others = record.startedStrangers.filter { stranger in
        !record.hasConsent || seen.strangerProbes[stranger.id] != nil
    }
    return kept.count + others.count < (voters.count + strangers.count) / 2 + 1
}

/// The voters by the record, and those that must have got a vote since. The record may be behind
/// where it was put together from copies that could not be reached when somebody got its vote. Then
/// those who vote by the record wait for a leader as long as the other is lost. So they do where
/// they do not know yet that somebody's removal is decided.
package func presumedVoters(
    _ record: ClusterRecord,
    _ seen: Observation
) -> [ClusterRecord.Member] {
    // Who joined may have got a vote since; it knows that itself, without any quorum. Before it has
    // got anything from the others an etcd of 3.6 says the same, and has none.
    let promoted = record.members.filter { joiner in
        guard !joiner.isVoter, joiner.departure?.unlistedAt == nil, let id = joiner.id,
            let seen = seen.member(joiner.name)
        else { return false }
        return seen.isRunning && seen.probe.memberID == id && !seen.probe.isLearner
            && seen.probe.appliedIndex ?? 0 > 0
    }
    let known = record.voters + promoted
    // No cluster is without a voter: its last one left when another had got a vote.
    if known.isEmpty { return record.staying.filter(\.launched) }
    let left = known.compactMap { seen.member($0.name) }.filter { !$0.hasLostData }
    let isShort = left.allSatisfy { $0.probe.verdict == .noLeader && $0.hangs(in: seen) }
    guard isShort, !left.isEmpty, record.phase == .bootstrapped else { return known }
    return known
        + record.members.filter { other in
            // A joiner may have been given up before its vote was written down.
            let mayVote = other.isVoter ? other.departure?.unlistedAt != nil : other.launched
            return mayVote && seen.member(other.name)?.hasLostData == true
        }
}
