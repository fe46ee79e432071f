import ClusterAPI
import Planning
import SimulationKit

/// After a rebuild or a rewind, a cluster holds what was asked for, or else the newest saved data
/// of its own line.
extension Site {
    /// Checks the data of a cluster that starts for the first time, and returns where it is from.
    func checkRebuilt(_ data: Replica.Story) -> TrueTimeline.Origin {
        // `OperatorChecker` judges a survivor's data in the world of one operator.
        guard let restore = machine.record?.restores?.last, checked.insert(restore.id).inserted
        else { return .survivor }
        let asked = SiteWorld.micros(restore.asked ?? restore.begun)
        if let request = requests[restore.id] {
            stage.count(.restoreChecked)
            let wanted = world.history.timelines[request.clusterID]?.hash(at: request.revision)
            if data.hash != wanted {
                report(
                    SiteChecker.data,
                    "restore \(restore.id) lacks the data of revision \(request.revision)"
                )
            }
        } else if restore.id == ClusterRecord.promotionID, let source, let stores = spec.follows {
            stage.count(.promotionChecked)
            inheritedUsers = Set(data.auth.users.keys)
            let caveat = restore.source.contains("(")
            if caveat { stage.count(.promotionWarned) }
            checkPromoted(
                data,
                from: source,
                stores.map(world.bucket),
                asOf: asked,
                hasCaveat: caveat
            )
        } else if RestoreOrigin(id: restore.id) == .requested {
            report(SiteChecker.data, "the source's restore \(restore.id) ran again")
        } else {
            stage.count(.dataLossChecked)
            checkRecovered(data, asOf: asked, restore.id)
        }
        return .store
    }

    /// A timeline that a restore or promotion began is never given up for the one before.
    private func checkRecovered(_ data: Replica.Story, asOf time: Int, _ id: String) {
        if isUnstartedRestore(data) { return }
        // The status says that a store was out of reach, and that newer data may be there.
        let hadOutage = buckets.contains { $0.downUntil > time - 60_000_000 }
        for timeline in timeline?.line ?? [] {
            var saved = buckets.compactMap { $0.reach(of: timeline.clusterID, asOf: time) }.max()
            if saved == nil, timeline.origin == .store, let first = timeline.states.first?.revision
            {
                saved = buckets.map { $0.reach(of: timeline.lineage, from: first, asOf: time) }
                    .max()
                stage.count(.originRepeated)
            }
            if timeline.held(data, since: hadOutage ? 0 : saved ?? 0) { return }
            guard let saved, !hadOutage || timeline.origin == .store else { continue }
            let text = "\(id) brought revision \(data.revision), although \(saved) was saved"
            return report(SiteChecker.data, text)
        }
        report(SiteChecker.data, "\(id) brought data that this cluster never held")
    }

    /// Without a caveat, a promotion has all that the source had uploaded.
    private func checkPromoted(
        _ data: Replica.Story,
        from source: Site,
        _ stores: [Bucket],
        asOf time: Int,
        hasCaveat: Bool
    ) {
        if source.isUnstartedRestore(data) { return }
        for timeline in source.timeline?.line ?? [] {
            let saved = stores.compactMap { $0.lastSaved(of: timeline, asOf: time) }.max()
            if timeline.held(data, since: hasCaveat ? 0 : saved ?? 0) { return }
            let isKnown =
                timeline.origin == .store
                && stores.contains { $0.hasOrigin(of: timeline, asOf: time) }
            if !hasCaveat, saved != nil || isKnown { break }
        }
        // A new standby cannot know of a promoted source that has not reached a store. It stays
        // with the cluster that it found there, and says so.
        let isSourceUnknown = source.timeline.map { own in
            own.origin == .store && !stores.contains { $0.hasOrigin(of: own, asOf: createdAt) }
        }
        // Until the source has saved a change since, a rival looks like its rightful successor.
        for rival in world.sites
        where rival.isRival && (!rival.spec.startsEmpty || hasCaveat && isSourceUnknown == true) {
            guard let own = rival.timeline, own.line.contains(where: { $0.held(data) }) else {
                continue
            }
            if hasCaveat || !source.hasSavedChange(since: own.beganAt, asOf: time) { return }
        }
        let text = "the promotion brought revision \(data.revision), and did not say what it lacks"
        report(SiteChecker.data, text)
    }

    /// The user has asked for this data, and its timeline has begun, although no member ran on it.
    private func isUnstartedRestore(_ data: Replica.Story) -> Bool {
        unstartedRestores.contains { seeds[$0]?.hash == data.hash }
    }

    func hasSavedChange(since start: Int, asOf time: Int) -> Bool {
        guard let timeline, let saved = buckets[0].lastSaved(of: timeline, asOf: time) else {
            return false
        }
        return saved > timeline.revision(asOf: start) ?? 0
    }

    /// A rewind is about to write.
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
            // A rebuild since the request has replaced the keys, or what they can go back to.
            guard result.phase == .done, leader.clusterID == request.clusterID else { continue }
            stage.count(.rewindChecked)
            let past = SimulatedSnapshot(leader.commands()).upTo(request.revision).story
            func own(_ story: Replica.Story) -> [String: String] {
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
