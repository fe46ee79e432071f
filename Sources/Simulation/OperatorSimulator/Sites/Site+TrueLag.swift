import ClusterAPI
import SimulationKit

/// Checks that a standby lacks no acknowledged write that is older than its lag and one poll.
extension Site {
    private static let poll = 5_000_000

    /// The maximum lag of a Ready standby, in seconds: a heartbeat and a flush, or two scheduled
    /// backups, and the grace period.
    private var readyLag: Int { (spec.isContinuous ? 70 : 480) + 30 }

    func falseLagClaims(of standby: StandbyStatus, isReady: Bool) -> [FalseClaim] {
        if lastClaim?.status != standby { lastClaim = (standby, stage.now - 5_000_000) }
        func untruth(_ text: String, _ detail: String?) -> [FalseClaim] {
            [FalseClaim(text: text, bound: 10, checker: SiteChecker.lag, detail: detail)]
        }
        guard let lag = standby.lagSeconds, let written = lastClaim?.after else {
            return isReady ? untruth("the standby was Ready without a lag", nil) : []
        }
        // A timeline can reach the store before its first member runs.
        guard let owner = world.owner(of: standby.timeline) else { return [] }
        if replicaDelay > 0 { stage.count(.lateLagChecked) }
        var synced = written - (Int(lag) + 1) * 1_000_000
        if isReady { synced = max(synced, stage.now - readyLag * 1_000_000) }
        let time = completeUntil(synced, of: owner)
        let held = (standby.timeline, standby.revision ?? 0, stagedUsers)
        var lack = owner.acknowledged(beyond: held, asOf: time)
        // Once the source has stopped, clients write to its successor.
        let next = world.primary
        if next.predecessor === owner, owner.leader == nil, owner.timeline?.beganAt ?? 0 < time,
            let first = next.timeline?.acknowledgements.first, first.at < time,
            owner.isDestroyed || owner.spec.isStopped, owner.lastServedAt < first.at
        {
            lack = lack ?? "the writes of site \(next.name)"
        }
        guard let lack else { return [] }
        let claim = "with a lag of \(lag)s at revision \(standby.revision ?? 0), it lacks \(lack)"
        return untruth("the lag left out acknowledged writes", claim)
    }

    /// The time up to which data must be complete, if it is claimed to be up to `claimed`. A source
    /// whose clock is ahead hides that much of the age of its word, unless the word then still
    /// seems to be from the future. So does a step back of the standby's clock.
    func completeUntil(_ claimed: Int, of source: Site) -> Int {
        let since = claimed - 900_000_000
        let own = offsets(since: since)
        let leads = (source.offsets(since: since) + own).flatMap { other in own.map { other - $0 } }
        let hidden = leads.filter { $0 <= 2 * (stage.now - since) }.max() ?? 0
        return claimed - Self.poll - max(0, hidden)
    }

    /// The position in `timelines` of the cluster that ran at a time.
    func position(asOf time: Int) -> Int? {
        timelines.lastIndex { ($0.revert?.at ?? $0.beganAt) <= time }
    }

    /// Describes data that this site had acknowledged by `time` and a standby lacks.
    func acknowledged(
        beyond held: (timeline: String?, revision: Int64, users: UInt64?),
        asOf time: Int
    ) -> String? {
        guard let index = position(asOf: time),
            !timelines[(index + 1)...].contains(where: { $0.timelineName == held.timeline })
        else { return nil }
        let timeline = timelines[index]
        guard timeline.timelineName == held.timeline else {
            return "timeline \(timeline.timelineName)"
        }
        if timeline.revert != nil, held.revision > timeline.story.revision {
            return "the branch that site \(name) took after its revert"
        }
        let wanted = timeline.acknowledged(asOf: time)
        if held.revision < wanted { return "revision \(wanted) of site \(name)" }
        let users = timeline.authChanges.last { $0.at <= time }?.revision ?? 0
        return held.users ?? .max < users ? "auth revision \(users) of site \(name)" : nil
    }
}
