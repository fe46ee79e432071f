import ClusterAPI
import ClusterModel

/// The steps of a recovery or restore. Each saves the record last, which makes the next one due.
extension StepRun {
    func beginRecovery() async throws(OperatorError) {
        let names = seen.members.filter(\.hasLostData).map(\.name).joined(separator: ", ")
        let what = names.isEmpty ? "a voter is missing" : "the data of \(names) is lost"
        let cluster = ClusterView(record, seen)
        let move = cluster.hasLostQuorum ? nil : cluster.reasonToMove
        let why = move ?? "\(what), and the remaining members cannot form a quorum"
        let recovery = Recovery(why: why, at: clocks.wallNow())
        let voters = cluster.presumedVoters.map(\.name)
        try await changeMembers { $0.beginRecovery(recovery, voters: voters) }
    }

    /// Records the restore before any member is stopped, so that it never runs twice (safety
    /// rule 1).
    func beginRestore(_ prepared: PreparedRestore) async throws(OperatorError) {
        let now = clocks.wallNow()
        // `saved(before:)` finds the survivor's safety backup by this time.
        let entry = RestoreRecord(
            prepared,
            under: seen.spec,
            begun: record.activity.recovery?.at ?? now
        )
        if record.activity.recovery != nil {
            // The backup replaces the survivor's data in the running recovery (safety rule 4).
            try await changeMembers { record in
                record.restores = (record.restores ?? []) + [entry]
                record.updateRecovery { $0.restore = prepared }
            }
            return
        }
        var recovery = Recovery(why: "restoring \(prepared.source) (id \(prepared.id))", at: now)
        recovery.restore = prepared
        if !record.activity.hasStarted {
            // In one save, because a restore that cannot begin must not be recorded.
            return try await begin(with: recovery) { next in
                if let past = prepared.past { next.inherit(past, at: now) }
                next.restores = (next.restores ?? []).filter { $0.id != prepared.id } + [entry]
            }
        }
        recovery.deferred = DeferredSafetyBackup(for: prepared, seen)
        let voters = ClusterView(record, seen).presumedVoters.map(\.name)
        try await changeMembers { record in
            record.restores = (record.restores ?? []) + [entry]
            record.beginRecovery(recovery, voters: voters)
        }
    }

    func cancelRecovery() async throws(OperatorError) -> Outcome {
        // If this step is interrupted, the recovery may continue, and must not rely on its
        // survivor.
        if record.activity.recovery?.salvaged != nil || record.activity.recovery?.deferred != nil {
            try await changeMembers { $0.abandonSurvivor() }
        }
        guard try await replacedData.clearRecoveryWork() else {
            return .notYet("a recovery process has not exited yet")
        }
        let restore = record.activity.recovery?.restore?.id
        try await changeMembers { record in
            record.cancelRecovery()
            if seen.seedAbsence != nil { record.updateSeeds { $0.stoppedFor = restore } }
        }
        return .done
    }

    /// Records the planner's choice, if every member's data is as observed and unused (safety
    /// rules 3 and 12).
    ///
    /// - Parameter name: Nil if no member has data.
    func chooseSurvivor(_ name: String?) async throws(OperatorError) -> Outcome {
        if let change = try await confirmAtRest() { return change }
        guard let name else {
            guard record.activity.recovery?.restore != nil else {
                return .notYet("no surviving member is left")
            }
            try await changeMembers { record in
                record.buildWithoutSurvivor(nonce: executor.newUID())
                record.takeIdentity(of: seen.seedBuild)
            }
            return .changed(from: "no member has any data", to: "no safety backup is needed")
        }
        guard let end = seen.member(name)?.lastReadableEntry else {
            return .notYet("\(name)'s WAL has not been read yet")
        }
        let isDamaged = seen.member(name)?.directory.isDamaged == true
        try await changeMembers { record in
            record.chooseSurvivor(name, walEnd: end, nonce: executor.newUID())
            if isDamaged { record.updateRecovery { $0.source?.isDamaged = true } }
            record.deferSafetyBackupIfPossible(seen)
            record.takeIdentity(of: seen.seedBuild)
        }
        let isSuspect = record.member(name)?.departure?.isSuspect == true
        let warning = isSuspect ? "; its data is suspect, but no other member survived" : ""
        return .changed(
            from: seen.members.map { "\($0.name): \($0.directory)" }.joined(separator: ", "),
            to: "\(name), whose WAL ends at \(end)\(warning)"
        )
    }

    func deferSalvage() async throws(OperatorError) -> Outcome {
        if let change = try await confirmAtRest() { return change }
        try await changeMembers { record in
            record.deferSalvage(nonce: executor.newUID())
            record.takeIdentity(of: seen.seedBuild)
        }
        return .done
    }

    /// Nil if every member's data is as observed, and unused.
    private func confirmAtRest() async throws(OperatorError) -> Outcome? {
        for member in seen.members {
            let state = await volumes.state(of: member.name, in: record)
            guard state == member.directory else {
                let what = "\(member.name)'s directory changed since it was last observed"
                return .notYet("\(what) (\(state))")
            }
            if state == .intact { try await memberData.checkMovable(member.name) }
        }
        return nil
    }

    func salvage() async throws(OperatorError) -> Outcome {
        guard let source = record.activity.recovery?.source,
            let member = record.member(source.survivor)
        else {
            throw OperatorError(.state, "no surviving member was selected", at: storage.location)
        }
        let name = member.name
        guard try await replacedData.clearRecoveryWork() else {
            return .notYet("a process from the previous attempt has not exited yet")
        }
        let state = await volumes.state(of: name, in: record)
        let isDamaged = source.isDamaged == true
        guard isDamaged ? state.isDamaged : state == .intact else {
            return .notYet("\(name)'s directory has changed (\(state))")
        }
        try await memberData.checkMovable(name)
        try await replacedData.checkSpaceToSalvage(name)
        var etcd: String?
        if let launch = member.launch, !launch.isEmbedded {
            etcd = try await binary(for: name, launch).reference
        }
        let snapshot: Recovery.SourceSnapshot
        do throws(OperatorError) {
            snapshot = try await replacedData.salvage(name, etcd: etcd)
        } catch {
            // A tool that was killed because the operator is exiting says nothing about the data.
            if error.code == .process, !Task.isCancelled {
                let failure = Recovery.Failure(message: error.what, isDamage: false)
                try await changeMembers { $0.countFailedSnapshot(failure) }
            }
            guard error.code == .damaged else { throw error }
            try await markDamaged(name, because: "cannot snapshot its data: \(error.what)")
            return .notYet("\(name)'s data is damaged: \(error)")
        }
        let reported = await executor.highestReportedRevision(of: record)
        try await changeMembers {
            $0.finishSurvivorSnapshot(snapshot, reportedRevision: reported, at: clocks.wallNow())
        }
        // Lost writes are reported (safety rule 7).
        let loss =
            reported > snapshot.revision
            ? "; the cluster had reached revision \(reported), but no member has the later writes"
            : ""
        return .changed(
            from: "\(name): index \(source.lastIndex) of term \(source.lastTerm)",
            to: "a snapshot at revision \(snapshot.revision)\(loss)"
        )
    }

    /// Data that is marked already keeps its first cause, and is examined again.
    private func markDamaged(_ name: String, because damage: String) async throws(OperatorError) {
        memory.note(nil, of: name)
        if record.activity.recovery?.source?.isDamaged == true { return }
        try await memberData.markDamaged(name, because: damage)
    }

    /// - Parameter damage: Marks the survivor's data as damaged, so that it is chosen again only
    ///   for what can be read of it.
    func abandonSurvivor(damage: String?) async throws(OperatorError) -> Outcome {
        guard let name = record.activity.recovery?.source?.survivor else { return .unchanged }

        if let damage { try await markDamaged(name, because: damage) }
        try await changeMembers { $0.abandonSurvivor() }
        let state = seen.member(name)?.directory ?? .gone
        let why = damage ?? "its directory has changed (\(state))"
        return .changed(from: name, to: "another surviving member; \(why)")
    }

    func skipSalvage() async throws(OperatorError) -> Outcome {
        guard let recovery = record.activity.recovery, recovery.phase == .salvaging else {
            return .unchanged
        }
        try await changeMembers { $0.skipSalvage() }
        return .changed(
            from: recovery.source?.survivor ?? "",
            to: "no snapshot; its directory will be moved to the trash unchanged"
                + recovery.failureSuffix
        )
    }

    func dropRestore() async throws(OperatorError) -> Outcome {
        guard let recovery = record.activity.recovery, let restore = recovery.restore,
            let salvaged = recovery.salvaged
        else { return .unchanged }
        try await changeMembers { $0.dropRestore() }
        return .changed(
            from: restore.source,
            to: "the surviving member's data, up to revision \(salvaged.revision)"
                + recovery.failureSuffix
        )
    }

    func retireOld() async throws(OperatorError) -> Outcome {
        guard record.activity.recovery != nil else { return .unchanged }
        try await replacedData.retireOldMembers(of: record)
        // The survivor's snapshot is among the recovery's work files, which are deleted next.
        try await replacedData.keepSafetyBackup(of: record)
        guard try await replacedData.clearRecoveryWork() else {
            return .notYet("a recovery process has not exited yet")
        }

        try await changeMembers { $0.finishRecovery() }
        await placement.reserve(record)
        return .done
    }

}

extension Recovery {
    /// The last failure in parentheses, for the journal.
    fileprivate var failureSuffix: String { lastFailure.map { " (\($0.message))" } ?? "" }
}
