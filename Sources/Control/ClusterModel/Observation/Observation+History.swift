import ClusterAPI

extension Observation {
    /// A member has raised CORRUPT, or the last hash comparison has found a difference.
    package var suspectsCorruption: Bool {
        let verdict = comparisons.last?.verdict(voters: members.map(\.name))
        return alarms.contains { $0.kind == .corrupt } || verdict?.isBad == true
    }
}

extension ClusterView {
    /// The share of the quota, or of the index's memory, from which the operator compacts the
    /// history.
    package static let compactionPercent: Int64 = 80

    /// A voter is near its quota or its memory limit, and the operator may compact the history now.
    /// After NOSPACE, the repair of that alarm takes over.
    package var isHistoryCompactionDue: Bool {
        guard record.activity == .serving, voters.hasQuorum,
            seen.alarms.isEmpty, !seen.suspectsCorruption,
            seen.historyCompactedAt.map({ elapsed(since: $0) >= .seconds(60) }) ?? true
        else { return false }
        return isNearQuota || !indexesToCompact.isEmpty
    }

    /// A learner may yet be removed for its size, which should cost no history.
    private var servingVoters: [MemberObservation] { seen.serving.filter { !$0.probe.isLearner } }

    package var isNearQuota: Bool {
        let limit = record.applied.spec.storage.quota.bytes / 100 * Self.compactionPercent
        return servingVoters.contains { member in
            // 0.6.0 needs adjacent pages for a large value, so its file grows although pages are
            // free. The further it has grown past the limit, the more of them it needs.
            let isEmbedded = record.member(member.name)?.launch?.isEmbedded ?? true
            let grows = isEmbedded && !member.probe.reclaimsSpace
            let excess = grows ? max(0, (member.probe.dbSize ?? 0) - limit) : 0
            return member.probe.dbSizeInUse ?? 0 >= limit - 2 * min(excess, limit / 4)
        }
    }

    /// The voters' indexes that are near their limit because of the history.
    package var indexesToCompact: [Probe.Index] {
        servingVoters.compactMap(\.probe.index).filter { $0.isNearLimit && $0.isFilledByHistory }
    }
}
