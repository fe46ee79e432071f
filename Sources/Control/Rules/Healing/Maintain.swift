import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Scheduled defragmentation and hash checks, for a cluster with nothing wrong.
    func maintain(_ findings: inout Findings) -> [Proposal] {
        guard voters.isFullyHealthy, seen.alarms.isEmpty, members.allSatisfy(\.record.isVoter)
        else { return [] }
        let due = members.filter { seen.defragmentDue.contains($0.name) }
        let (able, shortage) = membersWithSpaceToDefragment(due)
        if let shortage { findings.note(.degraded, .diskPressure, shortage) }
        if let next = defragment(able, because: "scheduled defragmentation is due") {
            return [next.during(.running)]
        }
        let interval = spec.maintenance.hashCheck
        // A single member has nobody to compare with, but ours checks each record that it hashes.
        let hasChecksums = members.contains { $0.record.launch?.isEmbedded == true }
        guard voters.count > 1 || hasChecksums, interval > .zero else { return [] }
        // Files can be damaged while a member is down, and it would serve them unchecked. A check
        // that was running when it started may have read them before the damage.
        let checked = seen.comparisons.last?.began ?? seen.comparedAt
        let started = members.first { $0.observed.startedAt.map { $0 > checked } ?? false }
        if let started {
            let why = "\(started.name) has started since the last hash check"
            return [.act(.compareHashes, because: why, .running)]
        }
        if isHashCheckWorthRepeating {
            return [.act(.compareHashes, because: "the last hash check missed a voter", .running)]
        }
        guard elapsed(since: seen.comparedAt) >= interval else { return [] }
        return [.act(.compareHashes, because: "the periodic hash check is due", .running)]
    }

    /// A compaction or an election can interrupt a check. Each check reads every database, so it is
    /// repeated only once.
    private var isHashCheckWorthRepeating: Bool {
        let names = members.map(\.name)
        let inconclusive = seen.comparisons.filter { $0.verdict(voters: names) == .unknown }
        guard let last = seen.comparisons.last, inconclusive == [last] else { return false }
        return elapsed(since: last.at) >= DataCheck.retryInterval
    }
}
