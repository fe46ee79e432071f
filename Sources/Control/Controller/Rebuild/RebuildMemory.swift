import ClusterAPI
package import Planning
import Synchronization

/// What this operator knows about a seed's data. A new operator builds the seed again, or checks
/// the standby's volume, which costs only time.
final class RebuildMemory: Sendable {
    /// With the passwords that the data got, which is why it is not stored.
    let seed = Mutex<(build: SeedBuild, accounts: [Account])?>(nil)
    let staged = Mutex<StagedData?>(nil)
    let promotionAsked = Mutex<Timestamp?>(nil)
    /// See `DeclaredUsers.unchangedSince`. An entry is removed before its user is changed.
    let unchangedUsers = Mutex<[String: AuthPosition]>([:])

    func forgetSeed() { seed.withLock { $0 = nil } }

    func updateStaged(at now: Timestamp, _ change: (inout StagedData) -> Void) {
        var data = staged.withLock { $0 } ?? StagedData(at: now)
        data.at = now
        change(&data)
        staged.withLock { [data] in $0 = data }
    }

    func recordStandbyFailure(_ error: OperatorError, at now: Timestamp) {
        updateStaged(at: now) { data in
            data.checked = nil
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
        seen.users.unchangedSince = memory.unchangedUsers.withLock { $0 }
        let (isAsked, now) = (seen.spec.standby?.promote == true, seen.now.wall)
        seen.promotionAsked = memory.promotionAsked.withLock { time in
            time = isAsked ? min(time ?? now, now) : nil
            return time
        }
        guard let (build, accounts) = memory.seed.withLock({ $0 }) else { return }
        seen.seedBuild = build
        guard case .read(let record) = seen.record, record.recovery?.phase == .building else {
            return
        }
        seen.reportedRevision = await highestReportedRevision(of: record)
        if !accounts.isEmpty {
            // If they cannot be read, the new build reports why.
            let current = try? await passwords?.accounts(for: seen.spec.auth)
            guard current?.areSaved == true, current?.known.allSatisfy(accounts.contains) == true
            else { return }
        }
        seen.seedBuild?.isUsable = await volumes.state(of: build.seed, in: record) == .intact
    }
}
