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
        let known = findings.notes.count
        let proposals = advance(wanted, &findings)
        if wanted.origin == .requested {
            findings.amend(
                after: known,
                [.restoreFailed, .restoreWaiting],
                with: Self.stillPending
            )
        }
        return proposals
    }

    private static let stillPending =
        "it will still roll the data back, unless you remove spec.restore"

    private func advance(_ wanted: ClusterSpec.Restore, _ findings: inout Findings) -> [Proposal] {
        if let wait = record.waitOfStoppedRestore {
            // A backup that cannot be fetched is reported already.
            if !beginRestore(wanted, &findings).isEmpty {
                findings.note(.underway, .restorePreparing, wait)
            }
            return []
        }
        let absent = wanted.origin == .requested ? membersLeftBehind : []
        let needed = members.filter { member in !absent.contains { $0.name == member.name } }
        if let why = restoreBlocker {
            findings.note(.unmet, .restoreFailed, "cannot start restore \(wanted.id): \(why)")
            return []
        }
        if let member = needed.first(where: isLastinglyAbsent), let absence = member.absence {
            let message = "restore \(wanted.id) is waiting for \(member.name): \(absence.message)"
            var note = Note(.unmet, .restoreWaiting, message)
            note.remedy = members.lazy.compactMap { $0.absence?.remedyForPod }.first
            // With a quorum, the member is replaced if it does not return.
            if voters.hasQuorum, member.health == .unreachable, absence.needsUser != true {
                (note.mayPass, note.remedy) = (true, remedy(for: absence, of: member))
            }
            findings.add(note)
            return []
        }
        let begin = beginRestore(wanted, &findings)
        guard !begin.isEmpty, let prepared = seen.fetched(for: wanted) else {
            return reserveSeedDuringFetch(for: wanted)
        }
        // No member is stopped before all can be reached.
        if let member = needed.first(where: { $0.absence != nil }), var absence = member.absence {
            absence.message = "\(member.name): \(absence.message)"
            noteDelay(of: wanted.id, by: absence, &findings)
            return []
        }
        if let preparation = prepareSeed(from: prepared, &findings) { return preparation }
        return absent.isEmpty ? begin : leaveBehind(absent, for: wanted.id, &findings)
    }

    /// What a restore would wait for, or give up, if one were requested now. `restore --plan`
    /// prints it.
    var restoreCaveat: String? {
        guard record.activity.hasBootstrapped, record.activity.recovery == nil, isMeantToRun
        else { return nil }
        if spec.paused { return "it would wait until spec.paused is false" }
        if let why = restoreBlocker { return "it could not start: \(why)" }
        let absent = membersLeftBehind
        let awaited = members.first { member in
            isLastinglyAbsent(member) && !absent.contains { $0.name == member.name }
        }
        if let awaited, let absence = awaited.absence {
            return "it would wait for \(awaited.name), and run later: \(absence.message)"
        }
        return absent.isEmpty ? nil : "it would first remove \(absent.names), whose node is away"
    }

    /// With the members stopped, any of these would leave a restore unable to finish.
    private var restoreBlocker: String? {
        // A restore that sets or disables the passwords lets a locked-out operator in again.
        let auth = RestoredAuth(spec.auth, isEmbeddedRestore: false)
        let denial = seen.auth?.isLockedOut == true && auth != .kept ? nil : seen.refusal
        return dataInUse ?? unreadableDirectory ?? denial ?? unmanagedVoterBlocker
    }

    private func isLastinglyAbsent(_ member: MemberView) -> Bool {
        member.absence.map { !$0.isTransient || !isMeantToRun } ?? false
    }

    /// Keeps a stopped cluster from serving the data that a restore is about to replace. The
    /// members start if that restore fails.
    func awaitRestoreBeforeStart(_ findings: Findings) -> [Proposal] {
        guard let id = restoreBeforeStart, isRestoreInEarnest, !findings.has(.restoreFailed),
            !findings.has(.restoreWaiting)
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
        guard let wanted = wantedRestore, seen.backupsBlocker == nil else { return false }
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
            case .intact, .empty, .damaged, .gone, .misplaced, .aside, .unreachable: nil
            }
        }.first
    }
}
