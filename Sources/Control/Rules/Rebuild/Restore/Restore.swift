import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Begins a restore once its snapshot is fetched and its seeds are built. Until then the
    /// members keep serving, and a failure changes nothing.
    func restore(_ findings: inout Findings) -> [Proposal] {
        if let refused = refusedRestore {
            let message = "cannot start restore \(refused.id): \(refused.message)"
            findings.note(.unmet, .restoreFailed, message)
        }
        guard record.activity.hasBootstrapped, let wanted = wantedRestore else { return [] }
        if let old = seen.floorViolation {
            var why = "cannot start restore \(wanted.id): \(old)"
            if case .upgradeMembers = upgradeRemedy, wanted.origin == .requested {
                why += "; the restore will run after the upgrade unless spec.restore is removed"
            }
            noteUpgradeNeeded(why, as: .restoreFailed, &findings)
            return []
        }
        if let wait = record.waitOfStoppedRestore {
            // A backup that cannot be fetched is reported already.
            if !beginRestore(wanted, &findings).isEmpty {
                findings.note(.underway, .restorePreparing, wait)
            }
            return []
        }
        // A restore that sets or disables the passwords lets a locked-out operator in again.
        let auth = RestoredAuth(spec.auth, isEmbeddedRestore: false)
        let denial = seen.lockout != nil && auth != .kept ? nil : seen.refusal
        // With the members stopped, any of these would leave the restore unable to finish.
        if let why = dataInUse ?? unreadableDirectory ?? denial ?? unmanagedVoterBlocker {
            var note = Note(.unmet, .restoreFailed, "cannot start restore \(wanted.id): \(why)")
            note.remedy = members.lazy.compactMap { $0.absence?.remedyForPod }.first
            // With a quorum, the member is replaced if it does not return.
            if voters.hasQuorum, let away = members.first(where: { $0.health == .unreachable }),
                let absence = away.absence, absence.needsUser != true
            {
                (note.mayPass, note.remedy) = (true, remedy(for: absence, of: away))
            }
            findings.add(note)
            return []
        }
        let begin = beginRestore(wanted, &findings)
        guard !begin.isEmpty, let prepared = seen.fetched(for: wanted) else {
            return reserveSeedDuringFetch(for: wanted)
        }
        // No member is stopped before all can be reached.
        if let member = members.first(where: { $0.absence != nil }), var absence = member.absence {
            absence.message = "\(member.name): \(absence.message)"
            noteDelay(of: wanted.id, by: absence, &findings)
            return []
        }
        return prepareSeed(from: prepared, &findings) ?? begin
    }

    /// Keeps a stopped cluster from serving the data that a restore is about to replace. The
    /// members start if that restore fails.
    func awaitRestoreBeforeStart(_ findings: Findings) -> [Proposal] {
        guard let id = restoreBeforeStart, isRestoreInEarnest, !findings.has(.restoreFailed)
        else { return [] }
        let why = "it was requested while the cluster was stopped"
        return [.wait(for: "restore \(id)", because: why, recheckAfter: .milliseconds(500))]
    }

    /// No member is added in the place of one that a restore has dropped.
    var givesWayToRestore: Bool {
        guard let last = record.departed.last else { return false }
        let madeRoom = last.isForRestore == true && last.incarnation == record.incarnation
        return (madeRoom || last.id == nil && last.cause == .scaledDown) && isRestoreInEarnest
    }

    /// A restore is wanted, and nothing shows that it cannot run.
    var isRestoreInEarnest: Bool {
        guard let wanted = wantedRestore, seen.backupsBlocker == nil, seen.floorViolation == nil
        else { return false }
        if seen.seedAbsence?.cause == .podCannotRun { return false }
        // An edit may find the room, but it reaches the seeds only through the members.
        if hasGivenUpInVain, record.rollout != nil { return false }
        guard let prepared = seen.fetched(for: wanted) else { return true }
        return prepared.failure == nil && seen.seedBuildFailure(from: prepared) == nil
    }

    func noteDelay(of restore: String, by absence: UnavailableReason, _ findings: inout Findings) {
        guard absence.isTransient else {
            let message = "cannot start restore \(restore) without \(absence.message)"
            var note = Note(.unmet, .restoreFailed, message)
            // The message of a full quota has its own advice.
            if absence.cause == .podCannotRun || absence.awaits == .node {
                note.remedy = absence.remedyForPod
            }
            return findings.add(note)
        }
        let message = "restore \(restore) is waiting for \(absence.message)"
        findings.note(.underway, .restorePreparing, message)
        findings.waitIfIdle(
            .wait(for: "a Pod", because: message, .running, recheckAfter: .milliseconds(300))
        )
    }

    /// Proposes nothing while the snapshot is missing; the notes say why.
    func beginRestore(_ wanted: ClusterSpec.Restore, _ findings: inout Findings) -> [Proposal] {
        if refusedRestore?.covers(wanted) == true { return [] }
        let origin = wanted.origin
        guard let prepared = seen.fetched(for: wanted) else {
            if let blocker = seen.backupsBlocker {
                let reason: Reason = origin == .earlierCluster ? .bootstrapBlocked : .restoreFailed
                var note = Note(.unmet, reason, "cannot read backups: \(blocker)")
                note.remedy = seen.backupsAbsence?.remedy
                // A new cluster's Secrets may come late, and a work Pod leaves a node that is down.
                let isNodeDown = seen.members.contains { $0.process == .unreachable }
                note.mayPass = origin == .requested && (!record.activity.hasStarted || isNodeDown)
                findings.add(note)
                return []
            }
            let reason: Reason =
                origin == .earlierCluster ? .checkingBackupStore : .restorePreparing
            findings.note(.underway, reason, origin.preparation)
            return []
        }
        if let failure = prepared.failure {
            if origin == .earlierCluster {
                let what = "cannot bootstrap until existing backups are ruled out or restored"
                findings.note(.unmet, .bootstrapBlocked, "\(what): \(failure)")
            } else {
                let what = "cannot start restore \(wanted.id)"
                findings.note(.unmet, .restoreFailed, "\(what): \(failure)")
            }
            return []
        }
        let source = prepared.source
        let hasRunBefore = prepared.past?.restores.contains(wanted.id) == true
        let why =
            switch origin {
            case .earlierCluster: "the cluster has no local state, and \(source) is available"
            case .dataLoss: "the data of all members is lost, and \(source) is available"
            case .requested where !record.activity.hasStarted && hasRunBefore:
                "an earlier cluster with this name has already run restore \(wanted.id), and "
                    + "\(source) has its latest data"
            case .requested: "spec.restore has the new id \(wanted.id)"
            }
        return [.act(.beginRestore(prepared), because: why)]
    }

    /// An unmanaged voter can still be removed, or could serve without the managed members.
    private var unmanagedVoterBlocker: String? {
        let started = record.startedUnmanagedVoters
        let total = members.count(where: \.votes) + (record.unmanagedVoters?.count ?? 0)
        guard let voter = started.first, !record.isRecoveryApproved,
            list != nil || VoterSet.isMajority(started.count, of: total)
        else { return nil }
        return seen.advised(
            "unmanaged voter \(voter.summary) would keep running with the old data",
            .removeVoter(id: "\(voter.id)", clusterID: record.clusterID)
        )
    }

    private var unreadableDirectory: String? {
        members.compactMap { member in
            switch member.directory {
            case .unknown(let why), .foreign(let why): "\(member.name): \(why)"
            case .unreachable(let absence):
                absence.isTransient && isMeantToRun ? nil : "\(member.name): \(absence.message)"
            case .intact, .empty, .damaged, .gone, .misplaced, .aside: nil
            }
        }.first
    }
}
