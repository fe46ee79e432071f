import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Failed attempts after which a recovery turns to its next best source.
    static let maxAttempts = 5
    /// The limit if the next source may hold fewer writes: half an hour of retries.
    static let maxSalvageAttempts = 60

    /// Takes a recovery or restore through its phases. No other rule runs meanwhile.
    func recover(_ findings: inout Findings) -> [Proposal] {
        guard let recovery = record.activity.recovery else { return [] }
        // The recovery builds its seed in the same place.
        if let step = seen.runningStep, step.preparesSeed {
            return [.wait(for: step.end, because: recovery.why)]
        }
        if let unconfirmed = unconfirmedLoss(in: recovery) { return [awaitReachable(unconfirmed)] }
        if let why = reasonToCancel(recovery) { return [.act(.cancelRecovery, because: why)] }
        switch recovery.phase {
        case .stopping: return selectSurvivor(recovery, &findings)
        case .salvaging: return [salvage(recovery)]
        case .building: return [build(recovery, &findings)]
        case .retiring:
            // Reported before the last step, so that a crash can repeat the event but not skip it.
            if let loss = record.lastDataLoss, loss.incarnation == record.incarnation {
                let reason: Reason = loss.lostRevisions > 0 ? .writesLost : .writesPossiblyLost
                findings.note(.degraded, reason, loss.summary)
            }
            return [.act(.retireOld, because: recovery.why + outcomeOfMove(recovery))]
        }
    }

    /// Empty unless a recovery has moved the cluster with all of its data.
    private func outcomeOfMove(_ recovery: Recovery) -> String {
        guard let destination = recovery.destination, recovery.restore == nil,
            record.lastDataLoss?.incarnation != record.incarnation
        else { return "" }
        let leases = record.origin?.revokesLeases == true ? "revoked" : "kept"
        return "; the cluster has moved to \(destination) with all writes, and its leases were "
            + leases
    }

    /// A member whose data loss the recovery depends on, and which cannot be confirmed at the
    /// moment. That is no reason to cancel: its data has not returned.
    private func unconfirmedLoss(in recovery: Recovery) -> MemberView? {
        let replacesLoss = recovery.restore.map { $0.origin == .dataLoss } ?? true
        guard replacesLoss, recovery.phase != .retiring, isMeantToRun, !hasLostQuorum else {
            return nil
        }
        return members.first { $0.absence?.cause == .unconfirmed }
    }

    /// The old cluster is untouched until `retiring`, so an earlier phase can be canceled.
    private func reasonToCancel(_ recovery: Recovery) -> String? {
        if recovery.phase == .retiring { return nil }
        // The survivor turned out damaged. Canceling lets a restore from a backup begin. With the
        // user's approval, a learner's copy or damaged data is still a source.
        if recovery.restore == nil, recovery.salvaged == nil, !mayRecoverFromDamage,
            members.allSatisfy(\.hasLostData) || !record.isRecoveryApproved && hasLostAllData
        {
            return "every voter has lost its data"
        }
        // A new cluster that starts from a backup has nothing to return to.
        if recovery.restore != nil, !record.activity.hasBootstrapped { return nil }
        if let why = oldPodFailure(in: recovery) { return why }
        if let restore = recovery.restore, restore.origin != .dataLoss {
            if spec.restore?.id != restore.id {
                return "restore \(restore.id) was removed from spec.restore"
            }
            if let failure = seedFailure(in: recovery) { return failure }
        } else if record.desired == .down {
            return "the cluster was stopped with `etcd-operator down`"
        } else if spec.replicas == 0 {
            return "spec.replicas is 0"
        } else if let why = absenceDuringRebuild {
            return why
        } else if !hasLostQuorum, seedDestination == nil, recovery.room == nil {
            if let fault = seen.destinationFault { return "spec.network is unusable: \(fault)" }
            // Members whose Pods were deleted to make room for the seed can no longer show their
            // data loss.
            let unknown = members.filter { $0.health == .unreachable }
            return unknown.isEmpty
                ? "a majority of the voters have their data and their addresses again"
                : "the data of \(unknown.names) is not known to be lost"
        }
        // A user has started an old member since the stop: its writes would be in no copy.
        return recovery.phase != .stopping && record.activity.hasBootstrapped ? dataInUse : nil
    }

    /// The switch needs an old member whose Pod cannot run. Only outside a switch can a corrected
    /// spec reach that Pod, and the switch does not begin again before it runs.
    private func oldPodFailure(in recovery: Recovery) -> String? {
        let survivor = recovery.restore == nil ? recovery.source?.survivor : nil
        for member in members where recovery.phase == .stopping || member.name == survivor {
            guard let absence = member.absence, absence.cause == .podCannotRun,
                isUnreachable(member, for: spec.healing.unhealthyAfter)
            else { continue }
            return "\(member.name) is needed, but \(absence.message)"
        }
        return nil
    }

    private func selectSurvivor(_ recovery: Recovery, _ findings: inout Findings) -> [Proposal] {
        if var stop = stopAll(because: recovery.why, .recovering, refusedPhase: .refused) {
            // Clients are waiting, and an agent reports an exit only when it is asked.
            if !stop.plan.steps.isEmpty { stop.plan.recheckAfter = .milliseconds(200) }
            return [stop]
        }
        let moves = returnMisplacedDirectories()
        guard moves.isEmpty else { return moves }
        if let unknown = memberWithUnknownData {
            let why =
                "cannot select a surviving member: the state of \(unknown.name)'s data is unknown, "
                + "and it may be the most up to date"
            return [refuse(forUnknown: unknown, why, &findings)]
        }
        let damaged = damagedSources
        if let next = damaged.first(where: { $0.observed.examinedDamage?.end == nil }) {
            let why = "it may have writes that no other source has"
            return [.act(.examineDamage(member: next.name), because: why)]
        }
        let intact = members.filter { $0.directory == .intact }
        let candidates = intact.compactMap(Candidate.init)
        if candidates.isEmpty, mayRankMembersLater {
            return [.act(.deferSalvage, because: recovery.why)]
        }
        // Any intact copy has the records that incomplete data lacks.
        let usable = damaged.filter {
            candidates.isEmpty || $0.observed.examinedDamage?.isIncomplete != true
        }
        let newer = usable.compactMap(Candidate.init).filter { copy in
            candidates.allSatisfy { $0.isOlder(than: copy) }
        }
        let best = (candidates + newer).max()
        guard candidates.count == intact.count, best != nil || recovery.restore != nil else {
            return [.wait(for: "the surviving members' WALs to be read", because: recovery.why)]
        }
        return [.act(.chooseSurvivor(member: best?.name), because: recovery.why)]
    }

    private func salvage(_ recovery: Recovery) -> Proposal {
        guard let source = recovery.source, let survivor = member(source.survivor),
            survivor.isUsable(as: source)
        else {
            let why = "the selected member's data is no longer known to be readable"
            return .act(.abandonSurvivor(damage: nil), because: why)
        }
        let failures = recovery.failedSalvages ?? 0
        let failure = "cannot snapshot its data: \(recovery.lastFailure?.message ?? "tool failed")"
        // The data may be the very reason for the restore, and crash whatever opens it.
        if recovery.restore != nil, source.isDamaged != true, failures >= Self.maxAttempts {
            let why = "\(survivor.name): \(failure); its directory goes to the trash unchanged"
            return .act(.skipSalvage, because: why)
        }
        let hasAlternative =
            members.contains { $0.name != survivor.name && $0.directory == .intact }
            || hasBackupToRestore || source.isDamaged == true
        if failures >= Self.maxSalvageAttempts, hasAlternative {
            return .act(.abandonSurvivor(damage: failure), because: "\(survivor.name): \(failure)")
        }
        return .act(.salvage, because: recovery.why)
    }

    /// Why it is unknown whether the delta log has changes that the survivor lacks (safety rule 4).
    /// Nil once clients have waited as long as they would for the changes themselves.
    private func absenceOfDeltaLog(during recovery: Recovery) -> UnavailableReason? {
        guard spec.backup.continuous.isEnabled, recovery.restore == nil,
            recovery.failedBuilds == nil
        else { return nil }
        let waited = recovery.timeSinceSnapshot(at: seen.now.wall)
        return waited >= .zero && waited < Recovery.backupWait ? seen.backupsAbsence : nil
    }

    private func build(_ recovery: Recovery, _ findings: inout Findings) -> Proposal {
        // On Kubernetes, the snapshot is on the survivor's volume.
        if recovery.restore == nil, let survivor = member(recovery.source?.survivor ?? ""),
            survivor.record.slot.domain != nil, survivor.directory == .gone
        {
            let why = "the snapshot was lost with the volume of \(survivor.name)"
            return .act(.abandonSurvivor(damage: nil), because: why)
        }
        if recovery.deferred != nil, let survivor = member(recovery.source?.survivor ?? ""),
            survivor.observed.hasLostData
        {
            let why = "the data of \(survivor.name) was lost before it was saved"
            return .act(.abandonSurvivor(damage: nil), because: why)
        }
        // Clients are waiting. The backed-up changes stay in the store, and can be restored later.
        if let restore = recovery.restore, let salvaged = recovery.salvaged,
            restore.origin == .dataLoss, let failure = recovery.lastFailure,
            recovery.failedBuilds ?? 0 >= Self.maxAttempts,
            failure.isDamage || recovery.timeSinceSnapshot(at: seen.now.wall) >= Recovery.backupWait
        {
            let why =
                "cannot restore \(restore.source) (\(failure.message)); the surviving member has "
                + "the data up to revision \(salvaged.revision)"
            return .act(.dropRestore, because: why)
        }
        if let absence = absenceOfDeltaLog(during: recovery) {
            return .wait(for: "the state of the delta log", because: absence.message)
        }
        guard let wanted = restoreBeyondSurvivor else {
            if let dropped = unapprovedDrop { return askAbout(dropped, in: recovery, &findings) }
            if recovery.destination != seedDestination {
                return .act(.placeSeeds(seedDestination), because: recovery.why)
            }
            if let absence = seen.seedAbsence { return placeSeed(absence, in: recovery) }
            if let absence = seen.otherSeedsAbsence { return placeOtherSeeds(absence) }
            let step: RebuildStep = isSeedPrepared(for: recovery) ? .usePreparedSeed : .buildSeed
            return .act(step, because: recovery.why)
        }
        let fetched = seen.fetched(for: wanted)
        guard let prepared = fetched, prepared.failure == nil else {
            let what =
                wanted.origin == .requested
                ? "the backup for restore \(wanted.id)"
                : "the backed-up changes that the surviving member lacks"
            if let failure = fetched?.failure {
                findings.note(.degraded, .restoreFailed, "cannot fetch \(what): \(failure)")
            }
            return .wait(for: what, because: recovery.why)
        }
        if wanted.origin == .requested {
            return .act(
                .beginRestore(prepared),
                because: "spec.restore has the new id \(wanted.id)"
            )
        }
        let why =
            "\(prepared.source) has changes missing from the surviving member, whose data ends at "
            + "revision \(recovery.salvaged?.revision ?? 0) in term "
            + "\(recovery.source?.lastTerm ?? 0)"
        return .act(.beginRestore(prepared), because: why)
    }
}

/// A possible source of a recovery. The greatest is the one that Raft would elect (safety rule 3,
/// newest survivor).
private struct Candidate: Comparable {
    let name: String
    /// A member with diverged data, or one that a user removed, is the last resort. One that left
    /// for another reason may be the last to hold an acknowledged write.
    private let trust: Int
    private let end: WALEnd
    /// Only makes the choice between equal WALs repeatable.
    private let id: UInt64

    init?(_ member: MemberView) {
        guard let end = member.observed.lastReadableEntry else { return nil }
        name = member.name
        trust = member.departure?.isSuspect == true ? 0 : 1
        self.end = end
        id = member.id?.number ?? 0
    }

    func isOlder(than other: Candidate) -> Bool {
        (end.term, end.index) < (other.end.term, other.end.index)
    }

    static func < (left: Candidate, right: Candidate) -> Bool {
        (left.trust, left.end.term, left.end.index, left.id)
            < (right.trust, right.end.term, right.end.index, right.id)
    }
}
