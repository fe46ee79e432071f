import Backup
import ClusterAPI
import ClusterModel
import SimulationKit

/// Checks that after a rebuild or rewind a cluster holds the requested data, or else the newest
/// saved data of its own timelines.
extension Site {
    /// Checks the data of a cluster at its first start, and returns the data's origin.
    func checkRebuilt(_ data: Replica.AppliedState) -> TrueTimeline.Origin {
        // `OperatorChecker` checks recoveries from a survivor.
        guard let restore = machine.record?.restores?.last, checked.insert(restore.id).inserted
        else { return .survivor }
        let asked = trueTime(of: restore.asked ?? restore.begun)
        if let request = requests[restore.id] {
            stage.count(.restoreChecked)
            let wanted = world.history.timelines[request.clusterID]?.hash(at: request.revision)
            if data.hash != wanted {
                report(
                    SiteChecker.data,
                    "restore \(restore.id) lacks the data of revision \(request.revision)"
                )
            }
        } else if restore.id == ClusterRecord.promotionID, let external = source?.external {
            stage.count(.externalPromotionChecked)
            external.checker.expectPresentData(in: data, "the promoted standby")
        } else if restore.id == ClusterRecord.promotionID, let stores = spec.follows {
            stage.count(.promotionChecked)
            inheritedUsers = Set(data.auth.users.keys)
            machine.note(.answer, "it was promoted with \(restore.source)")
            checkPromoted(data, from: stores.map(world.bucket))
        } else if restore.origin == .requested {
            report(SiteChecker.data, "the source's restore \(restore.id) ran again")
        } else {
            stage.count(.dataLossChecked)
            if isRival, world.primary.source === self { stage.count(.oldPrimaryRestored) }
            checkRecovered(data, asOf: asked, restore.id)
            checkRecoveredLog(in: data, restore, asOf: asked)
        }
        return .store
    }

    /// Checks an automatic restore. It must never fall back past a timeline that a restore or
    /// promotion began.
    private func checkRecovered(_ data: Replica.AppliedState, asOf time: Int, _ id: String) {
        if isUnstartedRestore(data) { return stage.count(.restoreLostBeforeStart) }
        // The status warns that an unreachable store may have newer data.
        let buckets = buckets.filter { $0.path != unreadStore }
        for timeline in timeline?.line ?? [] {
            var saved = buckets.compactMap { $0.reach(of: timeline.clusterID, asOf: time) }.max()
            if saved == nil, timeline.origin == .store, let first = timeline.states.first?.revision
            {
                saved = buckets.map { $0.reach(of: timeline.timelineName, from: first, asOf: time) }
                    .max()
                stage.count(.originRepeated)
                let isPromoted = source != nil && timeline === timelines.first
                count(.rivalRestoredFromSource, if: isRival && isPromoted)
            }
            if timeline.held(data, since: saved ?? 0) { return }
            if timeline.revert?.abandoned.first?.held(data) == true,
                !timeline.isBranchSaved(in: buckets, asOf: time)
            {
                return
            }
            guard let saved else { continue }
            let text = "\(id) brought revision \(data.revision), although \(saved) was saved"
            return report(SiteChecker.data, text)
        }
        report(SiteChecker.data, "\(id) brought data that this cluster never held")
    }

    /// Checks that a promotion has all that its lag claims, and all that the last chosen cluster
    /// uploaded. Each kind of caveat excuses only what it warns of.
    private func checkPromoted(_ data: Replica.AppliedState, from all: [Bucket]) {
        guard let (claim, promotedAt) = promotion else { return }
        let kinds = claim.caveats.map(\.kind)
        let lacksSaved = kinds.contains(.notCaughtUp)
        if lacksSaved { stage.count(.promotionWarned) }
        let stores = all.filter { !kinds.contains(.unreadStore) || $0.downUntil < foundedAt }
        let uid = machine.record?.origin?.parent?.timeline.uid
        guard let owner = world.sites.first(where: { $0.uid == uid }) else {
            return report(SiteChecker.data, "the promotion names no cluster as its source")
        }
        predecessor = owner
        checkCleanStop(data, of: owner)
        if let lag = claim.lag, let parent = machine.record?.origin?.parent,
            let lack = owner.acknowledged(
                beyond: ("\(parent.timeline)", parent.revision, data.auth.revision),
                asOf: completeUntil(promotedAt - Int(lag / .microseconds(1)), of: owner)
            ), world.owner(of: "\(parent.timeline)") != nil
        {
            report(SiteChecker.lag, "the promotion stated a lag of \(lag), but lacks \(lack)")
        }
        let time = foundedAt - replicaDelay
        if !lacksSaved, !kinds.contains(.otherCluster), spec.timeline == nil,
            let later = stores.flatMap({ $0.laterDecisions(than: owner) })
                .first(where: { $0.toldAt < time })
        {
            let sites = "site \(owner.name), although site \(later.site.name) was chosen later"
            report(SiteChecker.source, "the promotion silently brought the data of \(sites)")
        }
        if owner.isUnstartedRestore(data) { return }
        // A promoted cluster may have been lost before any member ran.
        if owner.timeline == nil, owner.seeds.values.contains(where: { $0.hash == data.hash }) {
            return
        }
        // The timelines that a reverted machine has forgotten stay chosen until it takes over.
        if let revert = owner.timelines.compactMap(\.revert).first,
            revert.abandoned.dropFirst().contains(where: { $0.held(data) }),
            !stores.flatMap(\.decisions).contains(where: {
                $0.site === owner && $0.madeAt > revert.at && $0.toldAt < time
            })
        {
            return
        }
        for timeline in owner.timeline?.line ?? [] {
            let saved = stores.compactMap { $0.lastSaved(of: timeline, asOf: time) }.max()
            if timeline.held(data, since: lacksSaved ? 0 : saved ?? 0) { return }
            if timeline.revert?.abandoned.contains(where: { $0.held(data) }) == true,
                lacksSaved || !timeline.isBranchSaved(in: stores, asOf: time)
            {
                return
            }
            let isKnown =
                timeline.origin == .store
                && stores.contains { $0.hasOrigin(of: timeline, asOf: time) }
            if !lacksSaved, saved != nil || isKnown { break }
        }
        let what = "revision \(data.revision) of site \(owner.name)"
        report(SiteChecker.data, "the promotion brought \(what), and did not say what it lacks")
    }

    /// Whether the data is that of a requested restore whose timeline began but never ran a member.
    private func isUnstartedRestore(_ data: Replica.AppliedState) -> Bool {
        unstartedRestores.contains { seeds[$0]?.hash == data.hash }
    }

    /// Checks that a rewind writes only its own user's keys.
    func rewinds(_ command: Command) {
        let key =
            if case .put(let key, _) = command { key } else if case .delete(let key) = command {
                key
            } else { "" }
        guard !requests.keys.contains(where: { key.hasPrefix("/\($0.prefix { $0 != "-" })/") })
        else { return }
        report(SiteChecker.data, "a rewind wrote \(key), which is not its user's")
    }

    /// Clients leave a user's keys alone until its rewind has been checked.
    func isRewinding(_ user: String) -> Bool {
        spec.users[user]?.rewind.map { !checked.contains($0.id) } ?? false
    }

    func checkRewinds() {
        for (name, user) in spec.users.sorted(by: { $0.key < $1.key }) where isRewinding(name) {
            guard let request = user.rewind, let result = machine.record?.users?[name]?.last,
                result.id == request.id, let leader
            else { continue }
            checked.insert(request.id)
            // A rebuild since the request has replaced the keys or their history.
            guard result.phase == .done, leader.clusterID == request.clusterID else { continue }
            stage.count(.rewindChecked)
            let past = SimulatedSnapshot(leader.commands()).upTo(request.revision).story
            func own(_ story: Replica.AppliedState) -> [String: String] {
                story.store.filter { $0.key.hasPrefix("/\(name)/") }
            }
            let (wanted, found) = (own(past), own(leader.story))
            let differing = Set(wanted.keys).union(found.keys).filter { wanted[$0] != found[$0] }
            guard let key = differing.min() else { continue }
            report(
                SiteChecker.data,
                "after rewind \(request.id) to revision \(request.revision) (\(result.message)), "
                    + "\(key) is \(found[key] ?? "absent") instead of \(wanted[key] ?? "absent")"
            )
        }
    }
}

extension TrueTimeline {
    /// Whether a store had a backup with writes from after the revert. Until then, the abandoned
    /// branch has the newest saved data.
    fileprivate func isBranchSaved(in stores: [Bucket], asOf time: Int) -> Bool {
        guard let revert else { return false }
        let backups = stores.flatMap { $0.backups(of: clusterID, asOf: time) }
        return backups.contains { $0.revision > revert.revision }
    }
}
