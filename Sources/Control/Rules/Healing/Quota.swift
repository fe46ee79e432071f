import ClusterAPI
import ClusterModel

private let compactionInterval = Duration.seconds(30)

extension ClusterView {
    /// Warns once half of the quota or of the index's memory is in use, and nothing has compacted
    /// the history for twice kube-apiserver's interval.
    ///
    /// The message has no current size, because each new message is a new event.
    func noteMissingCompaction(_ findings: inout Findings) {
        let quota = record.applied.spec.storage.quota
        guard spec.settings.autoCompaction.mode == .disabled, seen.uncompactedFor >= .seconds(600),
            seen.quotaAlarm == nil
        else { return }
        let probes = seen.serving.map(\.probe)
        let fullness: String
        if probes.contains(where: { $0.dbSizeInUse ?? 0 > quota.bytes / 2 }) {
            fullness = "the database uses over half of its \(quota) quota"
        } else if probes.compactMap(\.index).contains(where: {
            $0.bytes > $0.limit / 2 && $0.isMuchHistory
        }) {
            fullness = "the index of keys and revisions uses over half of its memory"
        } else {
            return
        }
        let message =
            "\(fullness), and automatic compaction is off: "
            + "unless a client compacts the history, set spec.settings.autoCompaction.mode to "
            + "Periodic; `usage` shows how much is history"
        findings.note(.advice, .compactionDisabled, message)
    }

    /// Clears NOSPACE: compacts, defragments each member that needs it, and disarms the alarm once
    /// every database is well below its quota.
    func clearQuotaAlarm(_ findings: inout Findings) -> [Proposal] {
        let alarms = seen.alarms.filter { $0.kind == .noSpace }
        guard !alarms.isEmpty, let list, voters.hasQuorum else { return [] }
        let stale = alarms.filter { list.entry($0.memberID) == nil }
        if !stale.isEmpty {
            return [.act(.disarm(stale), because: "the member that raised the alarm was removed")]
        }
        // The members run with the applied quota, whatever the spec says by now.
        let quota = record.applied.spec.storage.quota
        let limit = Double(quota.bytes) * Quantity.usableShare
        if record.rollout == nil, voters.isFullyHealthy, isFarBelow(limit) {
            return [.act(.disarm(alarms), because: "every member is well below its quota")]
        }
        guard let compaction = seen.quotaRemediation.compaction else {
            return [.act(.compact, because: "the database is over its quota (NOSPACE)")]
        }
        let healthy = members.filter { $0.health == .healthy }
        let pending = healthy.filter { member in
            !seen.quotaRemediation.defragmented.contains(member.name)
                && mayShrink(member, below: limit)
        }
        let (able, shortage) = membersWithSpaceToDefragment(pending)
        if let next = defragment(able, because: "the database is over its quota") { return [next] }
        if let shortage {
            let message = "the database remains over its quota: \(shortage)"
            findings.note(.degraded, .diskPressure, message)
            return []
        }
        guard let full = healthy.first(where: { Double($0.probe.sizeForQuota ?? 0) >= limit })
        else {
            return [.act(.disarm(alarms), because: "every member is below its quota again")]
        }
        let steps = full.probe.reclaimsSpace ? "compaction" : "compaction and defragmentation"
        let why = "\(full.name) is still near or over its quota after \(steps)"
        // Under the alarm only deletes succeed, so a newer revision has freed something.
        if elapsed(since: compaction.at) >= compactionInterval,
            seen.serving.contains(where: { $0.probe.revision ?? 0 > compaction.revision })
        {
            return [.act(.compact, because: "\(why), but keys have been deleted since")]
        }
        let advice =
            spec.storage.quota.bytes > quota.bytes
            ? "writes resume once the members have the new quota of \(spec.storage.quota)"
            : "raise spec.storage.quota, or delete keys until the database is below "
                + "\(Int(Quantity.usableShare * 100))% of \(quota)"
        findings.note(.degraded, .noSpace, "\(why): \(advice)")
        return []
    }

    /// The next step to defragment these members, followers first; nil if there are none. The
    /// leader hands over first, because a member does not respond meanwhile.
    func defragment(_ pending: [MemberView], because reason: String) -> Proposal? {
        guard let member = pending.first(where: { !isLeader($0) }) ?? pending.first else {
            return nil
        }
        let step = Step.defragment(member: member.name)
        guard let successor = successor(ofLeader: member) else {
            return .act(step, because: reason)
        }
        let why = "\(reason), and \(member.name) must not be the leader while it is defragmented"
        return .act(.moveLeader(to: successor.name), because: why).preparing(step)
    }

    /// Only the embedded engine reports its used space promptly. bbolt frees pages two commits
    /// after a compaction, and a full database commits nothing.
    private func mayShrink(_ member: MemberView, below limit: Double) -> Bool {
        if member.probe.reclaimsSpace { return false }
        let isEmbedded = member.record.launch?.isEmbedded ?? record.applied.spec.isEmbedded
        return !isEmbedded || Double(member.probe.dbSizeInUse ?? 0) < limit
    }

    /// With this much headroom, the alarm must date from a smaller quota.
    private func isFarBelow(_ limit: Double) -> Bool {
        let request = record.applied.spec.settings.maxRequestBytes.bytes
        return seen.serving.allSatisfy { member in
            member.probe.sizeForQuota.map { Double($0 + 2 * request) < limit } ?? false
        }
    }
}
