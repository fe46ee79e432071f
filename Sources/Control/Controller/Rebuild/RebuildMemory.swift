import ClusterAPI
package import ClusterModel
import Synchronization

/// What this operator knows about a seed's data, and about damaged data. A new operator builds the
/// seed again, or checks the standby's volume or the damage, which costs only time.
final class RebuildMemory: Sendable {
    /// Includes the passwords that the data got, which is why it is not persisted.
    let seed = Mutex<(build: SeedBuild, accounts: [Account], users: SeedUsers?)?>(nil)
    /// The seeds that could not be built together, and why.
    let failedSeeds = Mutex<(names: [String], failure: String)?>(nil)
    let otherSeedsAwaitedSince = Mutex<Duration?>(nil)
    let staged = Mutex<StagedData?>(nil)
    let promotionAsked = Mutex<Timestamp?>(nil)
    /// By member.
    let examinedDamage = Mutex<[String: ExaminedDamage]>([:])

    func forgetSeed() { seed.withLock { $0 = nil } }

    /// - Parameter failure: Why and since when a standby's copies are out of sync.
    func forgetCopies(after failure: (error: OperatorError, at: Timestamp)? = nil) {
        // The first member's data is unchanged, so what was fetched for it stays valid.
        staged.withLock { data in
            data?.copies = []
            guard let failure else { return }
            data?.copyFailure = failure.error.description
            data?.copyFailedAt = failure.at
        }
    }

    func updateStaged(at now: Timestamp, _ change: (inout StagedData) -> Void) {
        var data = staged.withLock { $0 } ?? StagedData(at: now)
        data.at = now
        change(&data)
        staged.withLock { [data] in $0 = data }
    }

    func recordStandbyFailure(_ error: OperatorError, at now: Timestamp) {
        updateStaged(at: now) { data in
            data.checked = nil
            data.copies = []
            data.failure = error.description
            data.failures += 1
        }
    }
}

extension Executor {
    /// The highest revision in the last status, or else the one that the timeline began at.
    func highestReportedRevision(of record: ClusterRecord) async -> Int64 {
        let status = try? await records.status()
        let members: [Int64?] = status?.members.map(\.revision) ?? []
        let revisions: [Int64?] = [status?.revision, record.origin?.firstRevision] + members
        return revisions.compactMap(\.self).max() ?? 0
    }

    /// Adds what this operator remembers of a seed or a standby.
    package func observeRebuild(_ seen: inout Observation) async {
        seen.staged = memory.staged.withLock { $0 }
        let (isAsked, now) = (seen.spec.standby?.promote == true, seen.now.wall)
        seen.promotionAsked = memory.promotionAsked.withLock { time in
            time = isAsked ? min(time ?? now, now) : nil
            return time
        }
        guard case .read(let record) = seen.record else { return }
        observeOtherSeeds(of: record, &seen)
        memory.addExaminedDamage(to: &seen)
        guard let (build, accounts, users) = memory.seed.withLock({ $0 }) else { return }
        seen.seedBuild = build
        guard record.activity.recovery?.phase == .building else { return }
        seen.reportedRevision = await highestReportedRevision(of: record)
        if !accounts.isEmpty {
            // If they cannot be read, the new build reports why.
            let current = try? await passwords?.accounts(for: seen.spec.auth)
            guard current?.areSaved == true, current?.known.allSatisfy(accounts.contains) == true
            else { return }
        }
        var reader = SeedUsersReader(self, record, savesCredentials: false)
        guard await reader.read(seen, for: build.restore) == users, reader.isCurrent else { return }
        for name in record.seedNames {
            guard await volumes.state(of: name, in: record) == .intact else { return }
        }
        seen.seedBuild?.isUsable = true
    }

    private func observeOtherSeeds(of record: ClusterRecord, _ seen: inout Observation) {
        if let failed = memory.failedSeeds.withLock({ $0 }), failed.names == record.seedNames {
            let message = "cannot build \(failed.names.count) members at once: \(failed.failure)"
            seen.otherSeedsAbsence = UnavailableReason(message, isTransient: false)
        }
        let (isAwaited, now) = (seen.otherSeedsAbsence != nil, seen.now.monotonic)
        seen.otherSeedsAwaitedSince = memory.otherSeedsAwaitedSince.withLock { since in
            since = isAwaited ? since ?? now : nil
            return since
        }
    }
}
