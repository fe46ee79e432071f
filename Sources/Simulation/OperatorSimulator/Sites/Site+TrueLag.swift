import ClusterAPI
import SimulationKit

/// Checks that a standby does not understate its lag.
extension Site {
    /// The maximum lag of a Ready standby, in seconds.
    private static let readyLag = 300

    /// How long a standby may be unaware of a write, in seconds. It trusts a heartbeat for 90 s,
    /// and the heartbeat may be a flush and a poll old. Without a delta log, two scheduled backups
    /// must be overdue.
    private var blindTime: Int { spec.isContinuous ? 110 : 3 * 240 + 20 }

    func falseLagClaims(of standby: StandbyStatus, isReady: Bool) -> [FalseClaim] {
        if lastClaim?.status != standby { lastClaim = (standby, stage.now - 5_000_000) }
        func untruth(_ text: String, _ detail: String?) -> FalseClaim {
            FalseClaim(text: text, bound: 10, checker: SiteChecker.lag, detail: detail)
        }
        guard let lag = standby.lagSeconds, let written = lastClaim?.after else {
            return isReady ? [untruth("the standby was Ready without a lag", nil)] : []
        }
        // A timeline can reach the store before its first member runs.
        guard let owner = world.owner(of: standby.timeline) else { return [] }
        var synced = written - (Int(lag) + 1) * 1_000_000
        if isReady { synced = max(synced, stage.now - Self.readyLag * 1_000_000) }
        let claim = "with a lag of \(lag)s at revision \(standby.revision ?? 0), it lacks"
        var found: [FalseClaim] = []
        if let lack = owner.acknowledged(beyond: standby, asOf: synced - blindTime * 1_000_000) {
            found.append(untruth("the lag left out acknowledged writes", "\(claim) \(lack)"))
        }
        if let store = spec.follows?.map(world.bucket).first(where: { $0.downUntil < synced }),
            let heard = store.heartbeats[owner.name]?.last(where: { $0 < synced }),
            let lack = owner.saved(beyond: standby, in: store, asOf: heard)
        {
            found.append(untruth("the lag left out data before a heartbeat", "\(claim) \(lack)"))
        }
        return found
    }

    /// The position in `timelines` of the cluster that ran at a time.
    func position(asOf time: Int) -> Int? {
        timelines.lastIndex { ($0.revert?.at ?? $0.beganAt) <= time }
    }

    /// Describes data that this site had acknowledged by `time` and the standby lacks.
    private func acknowledged(beyond standby: StandbyStatus, asOf time: Int) -> String? {
        guard let index = position(asOf: time),
            !timelines[(index + 1)...].contains(where: { $0.timelineName == standby.timeline })
        else { return nil }
        let (timeline, held) = (timelines[index], standby.revision ?? 0)
        guard timeline.timelineName == standby.timeline else {
            return "timeline \(timeline.timelineName)"
        }
        if timeline.revert != nil, held > timeline.story.revision {
            return "the branch that site \(name) took after its revert"
        }
        let wanted = timeline.acknowledged(asOf: time)
        return held < wanted ? "revision \(wanted) of site \(name)" : nil
    }

    /// Describes data that this site had uploaded by `time` and the standby lacks.
    private func saved(beyond standby: StandbyStatus, in store: Bucket, asOf time: Int) -> String? {
        guard let line = timeline?.line,
            let own = line.firstIndex(where: { $0.timelineName == standby.timeline }),
            let saved = line[...own].compactMap({ store.lastSaved(of: $0, asOf: time) }).first,
            saved > standby.revision ?? 0
        else { return nil }
        return "revision \(saved) in \(store.path)"
    }
}
