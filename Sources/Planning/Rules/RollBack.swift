import ClusterAPI

/// A member that does not come up with a new launch gets its last good one back, and nobody else
/// gets the new one (safety rule 15); but something newer still may be rolled out by then. It is
/// asked before `restart`, which would try again for ever.
func rollBack(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.rollout != nil else { return nil }
    for member in record.members where member.next != nil || member.lastGood != nil {
        guard let observed = seen.member(member.name), findings.blocked[member.name] == nil else {
            continue
        }
        if member.next != nil, member.next == member.lastGood {
            // Its way back has begun, and it may have come up meanwhile.
            guard observed.isRunning, !observed.defiesItsEnd(at: seen.now),
                observed.isStopping || seen.mayRestart(member)
                    || observed.keepsSmallClusterDown(seen)
            else { continue }
            return .act(
                [.rollBack(member: member.name, why: record.rollout?.halted ?? "")],
                because: "the rollback of \(member.name) is in progress",
                .recovering
            )
        }
        // It runs as it did before, and `unhang` sees to it.
        if member.next != nil, observed.isRunning { continue }
        if observed.hasServed, observed.isRunning, record.hasOutgrown(member) { continue }
        guard let why = observed.failureToComeUp(seen) else { continue }
        return .act(
            [.rollBack(member: member.name, why: "\(member.name) \(why)")],
            because: "\(member.name) \(why)",
            .recovering
        )
    }
    return record.phase == .bootstrapped ? haltAtJoiner(record, seen) : nil
}

/// Who joins with what is rolled out and does not come up is given up, and the roll-out halts.
///
/// - Parameter isLate: It has had all the time that there is, so one failure is enough.
func haltAtJoiner(
    _ record: ClusterRecord,
    _ seen: Observation,
    isLate: Bool = false
) -> Plan? {
    guard let rollout = record.rollout, rollout.halted == nil, seen.surges(record) else {
        return nil
    }
    // One that failed with what was rolled out before says nothing about this.
    for member in record.staying where !member.isVoter && !record.isLaunchedOtherwise(member) {
        // Nor does one on an old disk or address, unless it has said that its flags are at fault.
        guard let observed = seen.member(member.name),
            !record.isOutdated(member) || observed.hasRefusedItsLaunch,
            let why = observed.failureToComeUp(seen, joins: true, isLate: isLate)
        else { continue }
        return .act(
            [.haltRollout(why: "new member \(member.name) \(why)")],
            because: "\(member.name) \(why)",
            .recovering
        )
    }
    return nil
}

extension ClusterRecord {
    /// Nobody else runs the real etcd any more that the member had before: the cluster's version
    /// may have gone up with the last of them, and then that one is turned away (safety rule 21).
    fileprivate func hasOutgrown(_ member: Member) -> Bool {
        guard let old = member.lastGood, !old.isEmbedded, old.sha256 != member.launch?.sha256 else {
            return false
        }
        return !voters.contains { $0.name != member.name && $0.launch?.sha256 == old.sha256 }
    }
}

extension MemberObservation {
    /// How the member shows that it cannot run as it is launched; nil while it may.
    fileprivate func failureToComeUp(
        _ seen: Observation,
        joins: Bool = false,
        isLate: Bool = false
    ) -> String? {
        if isRunning, !isLate || !hasRefusedItsLaunch {
            // Who joins may take long to get all data, and `learn` has an eye on it. Others hang
            // for many reasons, and `unhang` starts them once more: only then is it the launch.
            let failsAlone = wasRestartedInVain && Electorate(seen)?.hasQuorum == true
            guard !joins, hangs(in: seen), failsAlone || keepsSmallClusterDown(seen) else {
                return nil
            }
            return "has been unhealthy for \(seen.seconds(since: failingSince)) with the new "
                + "configuration"
        }
        // The first of the streak was ended on purpose, or is the first of all.
        guard let exit = exits.last,
            let enough = exit.cause.failuresThatBlameTheLaunch(joins: joins),
            exits.streak > (isLate ? 0 : enough)
        else { return nil }
        return "failed with the new configuration: it \(exit.cause)"
    }

    /// One or two members have no quorum to vouch for the operator's probes, so other evidence is
    /// needed: the member is reachable and stays silent, or both members report no leader.
    fileprivate func keepsSmallClusterDown(_ seen: Observation) -> Bool {
        guard seen.members.count < 3, seen.serving.isEmpty, hangs(in: seen) else { return false }
        return silentSince != nil || seen.members.count { $0.probe.verdict == .noLeader } == 2
    }

    /// It did when it ran last, and has not served since: it runs now only to do so once more.
    fileprivate var hasRefusedItsLaunch: Bool {
        switch exits.last?.cause {
        case .configuration, .binaryMissing: !hasServed
        default: false
        }
    }
}

extension ExitCause {
    /// Failed runs in a row which show that the command line is at fault; nil where it is not.
    ///
    /// - Parameter joins: Who joins also fails while those that it asks do not know of it yet.
    fileprivate func failuresThatBlameTheLaunch(joins: Bool) -> Int? {
        switch self {
        case .failed(code: ..<0, _): nil
        case .configuration, .binaryMissing: 2
        case .refused, .failed, .outOfMemory: joins ? 6 : 2
        case .clean, .signal, .unseen: 6
        case .stopped, .portInUse, .dataLocked, .noSpace, .corruption, .diskFailure: nil
        }
    }
}
