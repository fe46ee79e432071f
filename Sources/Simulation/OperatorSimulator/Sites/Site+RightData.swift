import ClusterAPI
import Planning
import SimulationKit

/// After a rebuild or a rewind, a cluster holds what was asked for, or else the newest saved data
/// of its own line.
extension Site {
    /// Checks the data of a cluster that starts for the first time, and returns where it is from.
    func checkRebuilt(_ data: Replica.Story) -> Timeline.Origin {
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
        } else if restore.id == ClusterRecord.promotionID, let source, let store = spec.follows {
            stage.count(.promotionChecked)
            checkNewest(
                data,
                of: source.timeline,
                in: [world.bucket(store)],
                asOf: asked,
                restore.id
            )
        } else {
            stage.count(.dataLossChecked)
            checkNewest(data, of: timeline, in: buckets, asOf: asked, restore.id)
        }
        return .store
    }

    private func checkNewest(
        _ data: Replica.Story,
        of current: Timeline?,
        in stores: [Bucket],
        asOf time: Int,
        _ id: String
    ) {
        let line = current.map { Array(sequence(first: $0, next: \.previous)) } ?? []
        // The status says that a store was out of reach, and that newer data may be there.
        if stores.contains(where: { $0.downUntil > time - 60_000_000 }) {
            if line.contains(where: { $0.held(data) }) { return }
            return report(SiteChecker.data, "\(id) brought data that this cluster never held")
        }
        for timeline in line {
            let saved = stores.compactMap { $0.reach(of: timeline.clusterID, asOf: time) }.max()
            if timeline.held(data, since: saved ?? 0) { return }
            if let saved {
                let text = "\(id) brought revision \(data.revision), although \(saved) was saved"
                return report(SiteChecker.data, text)
            }
            if timeline.origin == .store {
                return world.meet(.knownRestoreUndone, "\(id) brought revision \(data.revision)")
            }
        }
        report(SiteChecker.data, "\(id) brought data that this cluster never held")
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
