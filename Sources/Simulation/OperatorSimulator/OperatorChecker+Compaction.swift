import ClusterAPI
import ClusterModel
import SimulationKit

extension OperatorChecker {
    /// An idle cluster with a long history gets the warning, and one with a short history never.
    func checkCompactionWarning(_ plan: Plan, _ seen: Observation) {
        checkHistoryCompaction(plan, seen)
        let isLong = seen.serving.contains {
            $0.probe.history >= OperatorWorld.sizeWithLongHistory
        }
        // An injected bug's plan has no notes.
        let isIdle =
            plan.phase == .running && !plan.isChanging && plan.blockedBy == nil
            && world.options.mistake == nil
        if plan.notes.contains(where: { $0.reason == .compactionDisabled }) {
            world.stage.count(.passUncompacted)
            if !isLong { report(Self.compaction, "the operator warned of a short history") }
        } else if isLong, isIdle, seen.alarms.isEmpty, seen.uncompactedFor >= .seconds(600) {
            report(Self.compaction, "the operator did not warn of a long history")
        }
    }

    /// Only a database near its quota is compacted, once a minute for each operator process. The
    /// newer half of its history stays while puts work, and so does what a working delta log has
    /// yet to save.
    private func checkHistoryCompaction(_ plan: Plan, _ seen: Observation) {
        guard case .compactHistory(let revision)? = plan.steps.first,
            case .read(let record) = seen.record, let id = UInt64(record.clusterID, radix: 16)
        else { return }
        world.stage.count(.historyCompacted)
        if !seen.serving.contains(where: { $0.probe.history >= OperatorWorld.sizeNearQuota }) {
            report(Self.compaction, "the operator compacts a database that is far from its quota")
        }
        let (now, run) = (world.stage.now, world.run?.number)
        if let last = lastCompaction, last.run == run, last.uid == record.uid,
            now - last.at < 60_000_000
        {
            report(Self.compaction, "the operator compacts twice within a minute")
        }
        lastCompaction = (run, record.uid, now)
        let oldest = max(world.compactRevisions[id] ?? 1, record.origin?.firstRevision ?? 1)
        let newest = seen.serving.compactMap(\.probe.revision).max() ?? 0
        let refusesPuts = seen.serving.contains { $0.probe.index?.isFull == true }
        if revision - oldest > newest - revision, !refusesPuts {
            report(Self.compaction, "revision \(revision) is late in \(oldest)...\(newest)")
        }
        guard let site = world.site, site.spec.isContinuous,
            revision > site.buckets[0].reach(of: id, asOf: now) ?? 0
        else { return }
        report(Self.compaction, "the delta log has not saved revision \(revision)")
    }
}

extension Probe {
    /// A long history shows in the index or in the database.
    fileprivate var history: Int64 { max(index?.bytes ?? 0, dbSizeInUse ?? 0) }
}
