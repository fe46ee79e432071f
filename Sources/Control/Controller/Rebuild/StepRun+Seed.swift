import ClusterAPI
import Planning
import Synchronization

/// The steps that build the first member of a new cluster.
extension StepRun {
    /// The revisions that the old cluster may use between the build and the switch.
    private static let revisionHeadroom: Int64 = 100_000_000

    /// Runs beside reconciles, and changes nothing but the reserved seed's data.
    func prepareSeed(from restore: PreparedRestore, like model: String) async throws(OperatorError)
        -> Outcome
    {
        guard let name = record.reservedSeedName else { return .unchanged }
        let last = memory.seed.withLock { $0?.build }
        do throws(OperatorError) {
            let token = record.successorToken(nonce: executor.newUID())
            guard let seed = record.successor(like: model, token: token)?.members.first else {
                throw OperatorError(.state, "\(model) has no configuration", at: storage.location)
            }
            guard try await clearSeed(name) else {
                let what = "a process from the previous attempt has not exited yet"
                throw OperatorError(.process, what, at: memberData.location(of: name))
            }
            let probed = seen.members.compactMap(\.probe.revision).max() ?? 0
            let reached = max(probed, await executor.highestReportedRevision(of: record))
            var snapshot = restore.seedSnapshot(beyond: reached + Self.revisionHeadroom)
            let outdated = seen.outdatedUsers(in: restore)
            if !outdated.isEmpty { snapshot.deletedUsers = outdated }
            let accounts = try await saveRootUsers()
            try await seedBuilder.seed(seed, from: snapshot, token: token, in: record)
            let revision = snapshot.revision + snapshot.bump
            var build = SeedBuild(seed: name, restore: restore, at: clocks.monotonicNow())
            let recipe = SeedRecipe(seed, token: token, in: record)
            build.contents = SeedBuild.Contents(recipe, like: model, revision: revision)
            build.deletedUsers = outdated
            memory.seed.withLock { [build] in $0 = (build, accounts) }
            return .changed(from: restore.source, to: "\(name), at revision \(revision)")
        } catch {
            var build = SeedBuild(seed: name, restore: restore, at: clocks.monotonicNow())
            build.failure = error.description
            build.failures = 1
            if let last, last.restore == restore { build.failures += last.failures }
            memory.seed.withLock { [build] in $0 = (build, []) }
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
        guard let name = record.reservedSeedName else { return .unchanged }
        memory.forgetSeed()
        guard try await seedBuilder.releaseSeed(name) else {
            return .notYet("a process that was building \(name) has not exited yet")
        }
        try await changeMembers { $0.reservedSeed = nil }
        return .done
    }

    func makeRoom(of names: [String]) async throws(OperatorError) {
        try await salvager.evacuate(names, in: record)
        let room = Recovery.Room(members: names, at: clocks.wallNow())
        try await changeMembers { $0.recovery?.room = room }
    }

    func buildSeed() async throws(OperatorError) -> Outcome {
        let reported = await executor.highestReportedRevision(of: record)
        guard let source = record.recovery?.source,
            var snapshot = record.recovery?.seedSnapshot(reportedRevision: reported),
            let seed = record.successor(from: source)?.members.first
        else {
            let what = "the recovery has no snapshot to start from"
            throw OperatorError(.state, what, at: storage.location)
        }
        let outdated = record.recovery?.restore.map(seen.outdatedUsers) ?? []
        if !outdated.isEmpty { snapshot.deletedUsers = outdated }
        try await saveRootUsers()
        guard try await clearSeed(seed.name) else {
            return .notYet("a process from the previous attempt has not exited yet")
        }
        try await build(seed, from: snapshot, token: source.token)
        return try await switchToSeed(at: snapshot.revision + snapshot.bump)
    }

    func usePreparedSeed() async throws(OperatorError) -> Outcome {
        guard let built = seen.seedBuild?.contents else { return .unchanged }
        return try await switchToSeed(at: built.revision)
    }

    /// Records the new cluster, whose only member is the seed.
    private func switchToSeed(at revision: Int64) async throws(OperatorError) -> Outcome {
        guard let recovery = record.recovery, let source = recovery.source,
            var next = record.successor(from: source)
        else { return .unchanged }
        let seed = next.members[0]
        // Only until the new cluster is recorded can the restore be canceled (safety rule 8).
        if recovery.room?.members.contains(source.survivor) != true {
            try await salvager.evacuate([source.survivor], in: record)
        }
        // An unreadable status only lowers what is known to be lost.
        let status = try? await records.status()
        let now = clocks.wallNow()
        if let loss = record.lossOfRecovery(status: status, backups: seen.backups, at: now) {
            next.lastDataLoss = loss
        }
        next.beginTimeline(startingAt: revision, at: now)
        let before = record.clusterID
        try await changeMembers { $0 = next }
        memory.forgetSeed()
        await placement.reserve(record)
        let caveats =
            "; log entries not known to be committed were kept (\(source.undecided)); "
            + "entries held only by the lost members are gone"
        let after =
            "cluster \(next.clusterID) with member \(seed.name), starting at revision \(revision)"
        return .changed(
            from: "cluster \(before)",
            to: recovery.restore == nil ? after + caveats : after
        )
    }

    /// Counts the failures after which an automatic restore falls back to the survivor.
    private func build(
        _ seed: ClusterRecord.Member,
        from snapshot: Recovery.Salvaged,
        token: String
    ) async throws(OperatorError) {
        do throws(OperatorError) {
            try await seedBuilder.seed(seed, from: snapshot, token: token, in: record)
        } catch {
            let isDamage = error.code == .damaged
            if record.recovery?.canFallBackToSurvivor == true, isDamage || error.code == .process,
                !Task.isCancelled
            {
                let failure = Recovery.Failure(message: error.what, isDamage: isDamage)
                try await changeMembers { $0.countFailedBuild(failure) }
            }
            throw error
        }
    }

    /// Deletes the data of a seed whose name the next member would get. False while a process uses
    /// it. A reserved seed may be out of reach, which must not keep the old members from returning.
    func clearUnreservedSeed() async throws(OperatorError) -> Bool {
        guard record.reservedSeed == nil, let source = record.recovery?.source,
            let seed = record.seed(of: source)?.member, record.member(seed.name) == nil
        else { return true }
        return try await clearSeed(seed.name)
    }

    private func clearSeed(_ name: String) async throws(OperatorError) -> Bool {
        memory.forgetSeed()
        return try await seedBuilder.clearSeed(name)
    }
}
