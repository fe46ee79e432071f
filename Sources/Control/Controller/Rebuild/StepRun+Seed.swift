import ClusterAPI
import ClusterModel
import Synchronization

/// The steps that build the first members of a new cluster.
extension StepRun {
    /// The revisions that the old cluster may use between the build and the switch.
    private static let revisionHeadroom: Int64 = 100_000_000

    /// Runs beside reconciles, and changes nothing but the reserved seeds' data.
    func prepareSeed(from restore: PreparedRestore, like model: String) async throws(OperatorError)
        -> Outcome
    {
        guard let name = record.seedNames.first else { return .unchanged }
        let last = memory.seed.withLock { $0?.build }
        do throws(OperatorError) {
            let token = record.successorToken(nonce: executor.newUID())
            guard let seeds = record.successor(like: model, token: token)?.members else {
                throw OperatorError(.state, "\(model) has no configuration", at: storage.location)
            }
            guard try await clear(seeds) else {
                let what = "a process from the previous attempt has not exited yet"
                throw OperatorError(.process, what, at: memberData.location(of: name))
            }
            let probed = seen.members.compactMap(\.probe.revision).max() ?? 0
            let reached = max(probed, await executor.highestReportedRevision(of: record))
            var snapshot = restore.seedSnapshot(beyond: reached + Self.revisionHeadroom)
            if record.revokesLeases { snapshot.revokesLeases = true }
            let accounts = try await saveRootUsers()
            let users = await seedUsers(for: restore, savesCredentials: false)
            try await build(seeds, from: snapshot, users, token: token)
            let revision = snapshot.revision + snapshot.bump
            var build = SeedBuild(seed: name, restore: restore, at: clocks.monotonicNow())
            let recipe = SeedBuildInputs(seeds, token: token, in: record)
            build.contents = SeedBuild.Contents(recipe, like: model, revision: revision)
            memory.seed.withLock { [build] in $0 = (build, accounts, users) }
            return .changed(from: restore.source, to: "\(seeds.names), at revision \(revision)")
        } catch {
            var build = SeedBuild(seed: name, restore: restore, at: clocks.monotonicNow())
            build.failure = error.description
            build.failures = 1
            if let last, last.restore == restore { build.failures += last.failures }
            memory.seed.withLock { [build] in $0 = (build, [], nil) }
            throw error
        }
    }

    /// Saves the passwords that a seed's data is about to get.
    @discardableResult
    func saveRootUsers() async throws(OperatorError) -> [Account] {
        guard record.accepted.spec.auth.enabled == true else { return [] }
        guard let passwords = executor.passwords else { throw OperatorError.authUnsupported }
        return try await passwords.save(for: record.accepted.spec.auth)
    }

    func releaseSeed() async throws(OperatorError) -> Outcome {
        guard record.activity.reservedSeed != nil else { return .unchanged }
        if let busy = try await release(record.seedNames) { return busy }
        try await changeMembers { $0.advance(.releaseSeeds) }
        return .done
    }

    func keepOneSeed() async throws(OperatorError) -> Outcome {
        let names = (record.activity.isStandby ? [record.members[0].name] : []) + record.seedNames
        guard names.count > 1 else { return .unchanged }
        var undeleted: [String] = []
        var outcome = names[0]
        for name in names.dropFirst() {
            do throws(OperatorError) {
                if let busy = try await release([name]) { return busy }
            } catch {
                // The fault may be the very reason for this step.
                undeleted.append(name)
                outcome +=
                    "; \(memberData.location(of: name)) is left, and can be deleted (\(error))"
            }
        }
        try await changeMembers { [undeleted] in $0.keepOneSeed(leaving: undeleted) }
        return .changed(from: names.joined(separator: ", "), to: outcome)
    }

    /// Releases these seeds. Returns nil once they are gone.
    private func release(_ names: [String]) async throws(OperatorError) -> Outcome? {
        memory.forgetSeed()
        memory.forgetCopies()
        for name in names {
            if try await seedBuilder.releaseSeed(name) { continue }
            return .notYet("a process that was building \(name) has not exited yet")
        }
        return nil
    }

    func makeRoom(of names: [String]) async throws(OperatorError) {
        try await replacedData.evacuate(names, in: record)
        let room = Recovery.FreedCapacity(members: names, at: clocks.wallNow())
        try await changeMembers { $0.updateRecovery { $0.room = room } }
    }

    func correctSeeds() async throws(OperatorError) {
        guard let launch = record.activity.recovery?.source.flatMap(record.seedLaunch(from:)) else {
            return
        }
        // The snapshot was made for this etcd. A rollout changes that afterwards.
        var spec = seen.spec
        let engine = record.spec(behind: launch).engine
        if !spec.engine.isSameEtcd(as: engine) { spec.engine = engine }
        let pinned = try programs.pin(programs.path(for: spec))
        let correction = SeedCorrection(
            program: pinned.program,
            sha256: pinned.sha256,
            pod: spec.pod,
            generation: seen.generation
        )
        try await changeMembers { $0.updateRecovery { $0.correction = correction } }
    }

    func buildSeed() async throws(OperatorError) -> Outcome {
        let reported = await executor.highestReportedRevision(of: record)
        guard let source = record.activity.recovery?.source,
            var snapshot = record.activity.recovery?.seedSnapshot(reportedRevision: reported),
            let seeds = record.successor(from: source)?.members
        else {
            let what = "the recovery has no snapshot to start from"
            throw OperatorError(.state, what, at: storage.location)
        }
        if record.revokesLeases { snapshot.revokesLeases = true }
        try await saveRootUsers()
        guard try await clear(seeds) else {
            return .notYet("a process from the previous attempt has not exited yet")
        }
        let users = await seedUsers(for: record.activity.recovery?.restore)
        do throws(OperatorError) {
            try await build(seeds, from: snapshot, users, token: source.token)
        } catch {
            if seeds.count == 1 { try await countFailedBuild(error) }
            throw error
        }
        return try await switchToSeed(at: snapshot.revision + snapshot.bump)
    }

    func usePreparedSeed() async throws(OperatorError) -> Outcome {
        guard let built = seen.seedBuild?.contents else { return .unchanged }
        return try await switchToSeed(at: built.revision)
    }

    /// Records the new cluster, whose members are the seeds.
    private func switchToSeed(at revision: Int64) async throws(OperatorError) -> Outcome {
        guard let recovery = record.activity.recovery, let source = recovery.source,
            var next = record.successor(from: source)
        else { return .unchanged }

        try await renewProgram(ofSeedsIn: &next)
        // Only until the new cluster is recorded can the restore be canceled (safety rule 8).
        if recovery.room?.members.contains(source.survivor) != true {
            try await replacedData.evacuate([source.survivor], in: record)
        }
        // An unreadable status only lowers what is known to be lost.
        let status = try? await records.status()
        let now = clocks.wallNow()
        let isLossless = ClusterView(record, seen).isLosslessMove
        if let loss = record.lossOfRecovery(status: status, backups: seen.backups, at: now),
            !isLossless || loss.lostRevisions > 0
        {
            next.lastDataLoss = loss
        }
        next.beginTimeline(startingAt: revision, at: now)
        if record.hasSavedSurvivor(status: status, backups: seen.backups) {
            next.noteSavedSurvivor()
        }
        let users = seen.rebuiltUsers(in: record, inheriting: recovery.restore?.sourceUsers)
        let accounts = recovery.restore.map(\.accounts) ?? recovery.salvaged?.accounts
        let removals = users.removals(from: accounts)
        if recovery.restore != nil { next.noteInLastRestore(removals) }
        let before = record.clusterID
        try await changeMembers { $0 = next }
        memory.forgetSeed()
        await placement.reserve(record)
        let caveats =
            "; log entries not known to be committed were kept (\(source.undecided)); "
            + "entries held only by the lost members are gone"
        let after =
            "cluster \(next.clusterID) with \(next.members.names), starting at revision \(revision)"
            + (removals.map { "; \($0)" } ?? "")
        return .changed(
            from: "cluster \(before)",
            to: recovery.restore == nil && !isLossless ? after + caveats : after
        )
    }

    /// Counts the failures after which an automatic restore falls back to the survivor.
    private func countFailedBuild(_ error: OperatorError) async throws(OperatorError) {
        let isDamage = error.code == .damaged
        guard record.activity.recovery?.canFallBackToSurvivor == true,
            isDamage || error.code == .process,
            !Task.isCancelled
        else { return }
        let failure = Recovery.Failure(message: error.what, isDamage: isDamage)
        try await changeMembers { $0.countFailedBuild(failure) }
    }

    private func build(
        _ seeds: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        token: String
    ) async throws(OperatorError) {
        try await notingFailure(of: seeds) { () async throws(OperatorError) in
            // Members that cannot listen could leave the new cluster without a quorum.
            let inUse = record.activity.recovery == nil ? record.slots : []
            let slots = seeds.dropFirst().map(\.slot).filter { !inUse.contains($0) }
            try await placement.checkFree(slots, for: record)
            try await seedBuilder.seed(seeds, from: snapshot, users, token: token, in: record)
        }
    }

    /// Deletes what an earlier attempt left. False while a process uses it.
    private func clear(_ seeds: [ClusterRecord.Member]) async throws(OperatorError) -> Bool {
        memory.forgetSeed()
        return try await notingFailure(of: seeds) { () async throws(OperatorError) in
            var isClear = true
            for seed in seeds where try await !seedBuilder.clearSeed(seed.name) { isClear = false }
            return isClear
        }
    }

    /// Records a failure to build several seeds for the planner, since one alone may still work.
    private func notingFailure<Result>(
        of seeds: [ClusterRecord.Member],
        _ work: () async throws(OperatorError) -> Result
    ) async throws(OperatorError) -> Result {
        do {
            return try await work()
        } catch {
            let failed = (seeds.map(\.name), error.description)
            if seeds.count > 1 { memory.failedSeeds.withLock { $0 = failed } }
            throw error
        }
    }
}

extension [ClusterRecord.Member] {
    fileprivate var names: String { map(\.name).joined(separator: ", ") }
}
