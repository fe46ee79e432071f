import ClusterAPI
import SimulationKit

/// A user's choice of a site's cluster as the owner of the name, by creation, promotion or
/// take-over.
struct OwnershipDecision {
    unowned let site: Site
    let madeAt: Int
    /// When it reached the store.
    let toldAt: Int
    var isTakeOver = false
}

extension Bucket {
    /// The decisions in favor of other sites made since `site` was last chosen. A deleted cluster
    /// replaces none.
    func laterDecisions(than site: Site) -> [OwnershipDecision] {
        decisions.filter {
            $0.site !== site && $0.site.deletionAskedAt == nil && $0.madeAt > site.chosenAt
        }
    }
}

/// Checks that standbys follow the cluster that a user chose last, and that a superseded cluster
/// reports it.
extension Site {
    /// A take-over that failed may still have reached a store.
    fileprivate var chosenAt: Int { tookOverAt ?? foundedAt }

    /// Reads the reason from `BackupHealthy`, since another problem may set that of `Stalled`.
    var saysSuperseded: Bool {
        isTrue(.stalled) && machine.status?.condition(.backupHealthy)?.reason == "Superseded"
    }

    /// Describes the cluster or timeline that superseded this one, according to its first store.
    var successor: String? {
        guard let timeline else { return nil }
        let store = buckets[0]
        let knownAt = store.decisions.first { $0.site === self }?.toldAt ?? Int.max
        let later = store.laterDecisions(than: self).first {
            $0.isTakeOver ? knownAt < $0.madeAt : $0.site.predecessor === self
        }
        if let later { return "site \(later.site.name)" }
        guard let revert = timeline.revert, chosenAt < revert.at else { return nil }
        let forgotten = revert.abandoned.dropFirst().first {
            store.hasOrigin(of: $0, asOf: stage.now)
        }
        return forgotten.map { "its forgotten timeline \($0.timelineName)" }
    }

    var successorUntruths: [FalseClaim] {
        func untruth(_ text: String, bound: Int) -> [FalseClaim] {
            [FalseClaim(text: text, bound: bound, checker: SiteChecker.superseded)]
        }
        if saysSuperseded {
            guard
                forgottenTime != nil
                    || world.sites.contains(where: { !$0.isStandby && $0.chosenAt > foundedAt })
            else { return untruth("the cluster that was chosen last was Superseded", bound: 0) }
            stage.count(.supersededReported)
        }
        guard let successor, leader != nil, !buckets[0].isDown else { return [] }
        if isTrue(.backupHealthy) {
            // The cluster notices through its delta log, or else at the next scheduled backup,
            // which a backward clock step delays by up to five minutes.
            let schedule = clockSteps.count > 1 ? 600 : 300
            let text = "BackupHealthy was True, although \(successor) had replaced the cluster"
            return untruth(text, bound: spec.isContinuous ? 210 : schedule)
        }
        // While backups fail, only the store check is sure to run.
        let text = "the cluster did not say that \(successor) had replaced it"
        return saysSuperseded ? [] : untruth(text, bound: 960)
    }

    func falseSourceClaims(of standby: StandbyStatus, isReady: Bool) -> [FalseClaim] {
        func untruth(_ text: String, bound: Int) -> [FalseClaim] {
            [FalseClaim(text: "the standby \(text)", bound: bound, checker: SiteChecker.source)]
        }
        guard let owner = world.owner(of: standby.timeline),
            let store = spec.follows?.first.map(world.bucket)
        else { return [] }
        if let named = world.owner(of: spec.timeline) {
            followed = owner
            guard isReady, named !== owner else { return [] }
            return untruth("was Ready without the timeline that its spec names", bound: 30)
        }
        if let followed, followed !== owner {
            let move = "from site \(followed.name) to site \(owner.name)"
            // A power loss can bring back an old status for a moment.
            if store.laterDecisions(than: owner).contains(where: { $0.site === followed }) {
                return untruth("had gone back \(move) unasked", bound: 10)
            }
            if owner.spec.startsEmpty {
                return untruth("had gone \(move), which started empty", bound: 10)
            }
        }
        followed = owner
        guard isReady, !store.isDown, let later = store.laterDecisions(than: owner).last,
            // A standby with keys does not trust unencrypted backups.
            later.site.spec.isEncrypted || !spec.isEncrypted
        else { return [] }
        // The standby lists timelines once a minute, and waits two more for a first backup.
        let sites = "site \(owner.name), although site \(later.site.name) was chosen later"
        return untruth("was Ready with the data of \(sites)", bound: 200 + replicaDelay / 1_000_000)
    }
}
