import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Notes what the user should know whichever plan is chosen. It proposes nothing.
    func report(_ findings: inout Findings) -> [Proposal] {
        noteDeletedClaims(&findings)
        for member in members where hasVanishedData(member) && !member.hasDeletedClaim {
            let what =
                member.directory == .intact
                ? "its database file was deleted: stop whatever is deleting files; its WAL may not "
                    + "be enough to restart it"
                : "its data files were deleted or moved: put them back, or stop whatever is "
                    + "deleting them; it cannot be restarted without them"
            let message = "\(member.name) is running, but \(what)"
            findings.note(.degraded, .dataVanished, message, member: member.name)
            awaitFiles(of: member, &findings)
        }
        if let stray = seen.strays.first {
            let message =
                "a data directory that belongs to no current member is in use: \(stray); stop that "
                + "process, or run it on a copy elsewhere"
            findings.note(.degraded, .foreignProcess, message)
        }
        noteCertificates(&findings)
        if !record.activity.hasStarted { return [] }
        if let restore = spec.restore, record.ignores(restore) {
            let message =
                "spec.restore has changed, but restore \(restore.id) has already run: set a new "
                + "spec.restore.id to restore again"
            findings.note(.unmet, .restoreIgnored, message)
        }
        noteFailedDisks(&findings)
        noteLeadership(&findings)
        noteRepeatedSnapshots(&findings)
        noteConnectionLimits(&findings)
        noteBlockedDrains(&findings)
        noteDiskPressure(&findings)
        noteMissingCompaction(&findings)
        noteFullIndex(&findings)
        noteScaling(&findings)
        noteRollout(&findings)
        noteAuthentication(&findings)
        // A client that connects as soon as the cluster is Ready must not be refused.
        for member in members where member.lifecycle == .voter && member.health == .healthy {
            guard !member.observed.receivesClients else { continue }
            let message = "\(member.name) is healthy, but its Pod is not ready yet"
            // After a correction, whatever holds that up is the problem to report.
            let isCorrected = member.record.launch?.pod?.sidecars ?? [] != spec.pod.sidecars
            guard let fault = member.observed.podFault, !isCorrected else {
                findings.note(.underway, .memberPending, message, member: member.name)
                continue
            }
            let why = "\(member.name) is healthy, but gets no clients: \(fault)"
            var note = Note(.degraded, .memberPending, why, member: member.name)
            note.remedy = .correctSpec("spec.pod.sidecars")
            findings.add(note)
        }
        return []
    }

    /// Why a member is unreachable, with the advice for a kill at its memory limit.
    func message(for absence: UnavailableReason, of member: MemberView) -> String {
        let advice: String = absence.cause == .outOfMemory ? memoryAdvice(for: member) : ""
        return "\(member.name): \(absence.message)\(advice)"
    }

    /// Ends a message about a member that ran out of memory; empty outside a Pod.
    func memoryAdvice(for member: MemberView) -> String {
        guard let pod = member.record.launch?.pod else { return "" }
        return pod.resources == spec.pod.resources
            ? "; raise spec.pod.resources.limits.memory"
            : "; it has yet to get the edited spec.pod.resources"
    }

    /// A member that does not respond may be starting, but creating its database takes no time.
    private func hasVanishedData(_ member: MemberView) -> Bool {
        member.runsOnDeletedFiles
            || member.record.hasLog && member.observed.lacksDatabase
                && hasNotServed(member, for: spec.healing.unhealthyAfter)
    }

    private func noteDeletedClaims(_ findings: inout Findings) {
        for member in members where member.hasDeletedClaim {
            let message =
                "PVC \(member.observed.claim?.name ?? "") was deleted, and only Pod \(member.name) "
                + "keeps its data: do not delete that Pod before the member has been replaced"
            findings.note(.degraded, .dataVanished, message, member: member.name)
        }
    }

    /// A second snapshot is normal after a change of leader.
    private func noteRepeatedSnapshots(_ findings: inout Findings) {
        for member in staying where member.isRunning && member.observed.snapshots > 2 {
            let message =
                "\(member.name) has needed \(member.observed.snapshots) snapshots in a row, and "
                + "has not caught up: check its network and disk, or reduce the writes"
            findings.note(.degraded, .repeatedSnapshots, message, member: member.name)
        }
    }

    private func noteScaling(_ findings: inout Findings) {
        let count = members.count { $0.lifecycle == .voter }
        // A surge is reported as a rollout.
        guard record.activity.hasBootstrapped, spec.replicas > 0,
            count != spec.replicas || count != members.count, !isSurging, !givesWayToRestore
        else { return }
        let leaving = members.first(where: \.isLeaving)
        let joining = members.first(where: \.isJoining)
        if leaving?.departure?.isForRestore == true { return }
        if let leaving, leaving.departure?.isFinal == true {
            let message = "removing \(leaving.name); a new member will replace it"
            return findings.note(.underway, .replacing, message)
        }
        if record.isSuccessor(joining?.record.ordinal ?? record.nextOrdinal), count < spec.replicas
        {
            let message = "\(joining?.name ?? "a new member") is replacing a removed member"
            return findings.note(.underway, .replacing, message)
        }
        let state =
            leaving.map { "\($0.name) is being removed" } ?? joining.map { "\($0.name) is joining" }
            ?? "the cluster has \(counted(count, "voter"))"
        findings.note(.underway, .scaling, "spec.replicas is \(spec.replicas), and \(state)")
    }

    private func noteRollout(_ findings: inout Findings) {
        let rollout = "the rollout of generation \(record.accepted.metadata.shownGeneration)"
        if let why = rolloutHalt {
            let message = "rollout halted (\(rolloutProgress)): \(why); \(adviceOnHalt)"
            findings.note(.unmet, .rolloutHalted, message)
        } else if record.activity.isAdopting || record.adoption?.isActive == true,
            editAwaitingBackup == nil
        {
            findings.note(.underway, .adopting, rolloutProgress)
        } else if let edit = editAwaitingBackup, votersWithoutAddress.isEmpty {
            let cause: String? = seen.backupsBlocker ?? seen.backups?.failure
            let failure = cause.map { ": \($0)" }
            let message =
                "\(rollout) is waiting for a backup because \(edit) changed\(failure ?? "") (to "
                + "skip the backup, set spec.upgrade.backupFirst: Never)"
            findings.note(failure == nil ? .underway : .unmet, .rolloutHeld, message)
        } else if record.rollout != nil || isSurging {
            findings.note(.underway, .rollingOut, rolloutProgress)
        } else if !SpecDifference.all(of: record, to: spec).isEmpty {
            findings.note(.underway, .rollingOut, "\(rollout) is pending")
        } else if let change = tlsChange {
            findings.note(.underway, .rollingOut, "a rollout is pending, because \(change)")
        }
    }

    private var adviceOnHalt: String {
        let edited = SpecDifference.all(of: record, to: spec).flatMap { difference in
            difference.path == "spec.settings.extraArgs"
                ? spec.settings.changedFlags(since: record.applied.spec.settings)
                : [difference.path]
        }
        let revert =
            edited.isEmpty ? "" : "revert the edit of \(edited.joined(separator: ", ")), or "
        return "\(revert)change the spec to resume"
    }

    func noteCertificates(_ findings: inout Findings) {
        guard let value = seen.certificateHealth, value.status == .false else { return }
        // While the last good set is valid, the cluster is as healthy as before.
        let weight: Note.Weight = seen.certificateExpiry == nil ? .unmet : .degraded
        var note = Note(weight, value.reason, value.message)
        note.needsUser =
            weight == .degraded && (record.isExternal || record.tlsSpec?.mode == .provided)
        findings.add(note)
    }

    func reportSupersession(_ findings: inout Findings) -> [Proposal] {
        // After a switchover, the stopped primary is as its user wants it, or its hold is reported.
        if isMeantToRun, record.plannedStop?.successor == nil, let message = seen.supersession {
            // After a revert, no other cluster is meant to have the clients, so it stays ready.
            let isReverted = seen.backups?.succession?.isReverted == true
            var note = Note(isReverted ? .advice : .unmet, .superseded, message)
            (note.needsUser, note.remedy) = (true, .takeOverOrDeleteCluster)
            findings.add(note)
        }
        return []
    }
}
