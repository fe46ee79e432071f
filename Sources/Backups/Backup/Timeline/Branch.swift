import ClusterAPI

/// Timelines of one cluster that continue each other. A cluster has several branches only if its
/// machine was reverted to before a rebuild.
struct Branch {
    /// Why one branch counts as newer than another, the weakest reason first.
    private enum Claim: Comparable {
        case none
        /// Claimed by the origin of a later timeline. Earlier releases also wrote such a claim when
        /// a replaced cluster restored itself.
        case repeated
        /// The cluster was created to replace the other.
        case creation
        case takeover(number: Int)
    }

    /// In order, and not empty.
    let timelines: [Timeline]

    var tip: Timeline { timelines[timelines.count - 1] }
    /// The newest restorable timeline, or else the newest.
    var last: Timeline { timelines.last(where: \.isRestorable) ?? tip }
    var uid: String { tip.id.uid }

    static func all(in timelines: [Timeline]) -> [Branch] {
        let ordered = timelines.sorted { $0.id < $1.id }
        let tips = ordered.filter { timeline in
            timeline.isCurrent
                || !ordered.contains { later in
                    later.continues(timeline)
                        && timeline.resumedDespite.map { later.skips($0) } != false
                }
        }
        return tips.map { tip in Branch(timelines: ordered.filter(tip.continues) + [tip]) }
    }

    /// The branches that have data to restore, without duplicates of the same data.
    static func restorable(in timelines: [Timeline]) -> [Branch] {
        let found = all(in: timelines).filter(\.last.isRestorable)
        var seen = Set(found.filter(\.tip.isCurrent).map(\.last.id))
        return found.filter { $0.tip.isCurrent || seen.insert($0.last.id).inserted }
    }

    func contains(_ id: TimelineID) -> Bool {
        id.uid == uid && id <= tip.id && !tip.skips(id.incarnation)
    }

    var ancestors: Set<String> {
        Set(timelines.flatMap { $0.origin?.ancestors ?? [] }.map(\.uid))
    }

    func supersedes(_ other: Branch) -> Bool {
        if uid != other.uid, let isAhead = last.isAhead(of: other.last) { return isAhead }
        let (own, theirs) = (claim(on: other), other.claim(on: self))
        if max(own, theirs) <= .repeated, uid != other.uid, let time = lastBackupWithoutOrigin,
            let otherTime = other.lastBackupWithoutOrigin
        {
            return (time, uid) > (otherTime, other.uid)
        }
        return own > theirs
    }

    /// A promotion from another store may not know the other branch, but only one that has replaced
    /// it. That one's record then counts.
    func isContested(by other: Branch, among all: [Branch]) -> Bool {
        if isContested(by: other) { return true }
        if supersedes(other) || other.tip.isDeleted && !tip.isDeleted { return false }
        return all.contains { $0.supersedes(other) && $0.isContested(by: other) }
    }

    /// Whether the other branch has shown any sign of life since a user chose this branch over it.
    private func isContested(by other: Branch) -> Bool {
        // Several operators may back up one external etcd.
        if last.clusterID == other.last.clusterID, last.isAhead(of: other.last) == true {
            return false
        }
        // To delete one of two clusters is to choose the other.
        if other.tip.isDeleted, !tip.isDeleted { return false }
        let origins = timelines.compactMap(\.origin)
        let takenOver = tip.takeovers.flatMap(\.replaces).filter { other.contains($0.timeline) }
        let replaced = origins.flatMap { $0.replacedAt ?? [] } + [promotionPoint].compactMap(\.self)
        let known = takenOver + replaced.filter { other.contains($0.timeline) }
        guard let reached = known.map(\.timeline).max() else { return false }
        let (then, now) = (known.filter { $0.timeline == reached }, other.tip.end)
        if reached != now.timeline { return true }
        if then.allSatisfy({ $0.revision < now.revision }) { return true }
        if now.backups ?? 0 > then.compactMap(\.backups).max() ?? .max { return true }
        // An earlier release recorded no sign, and neither does a promotion that cannot read the
        // store. Comparing two clocks may then raise a false alarm.
        let chosen = takenOver.isEmpty ? origins.first?.began : nil
        guard let since = then.compactMap(\.lastSign).max() ?? chosen else { return false }
        return now.lastSign ?? since > since
    }

    /// Whether this branch was promoted from the other, which has since saved more.
    func lacksWrites(of other: Branch) -> Bool {
        guard let start = promotionPoint, other.contains(start.timeline) else { return false }
        return (start.timeline, start.revision) < (other.tip.id, other.tip.revision)
    }

    private var promotionPoint: TimelineEnd? {
        guard let origin = timelines[0].origin, origin.cause == .promotion else { return nil }
        return origin.parent.map { TimelineEnd($0.timeline, revision: $0.revision) }
    }

    private func claim(on other: Branch) -> Claim {
        let takeover = tip.takeovers.last { takeover in
            takeover.replaces.contains { end in
                guard uid == other.uid else { return end.timeline.uid == other.uid }
                // Two branches share their first timelines, and the takeovers made by those
                // timelines.
                let isOthers = end.timeline == other.tip.id || !contains(end.timeline)
                return tip.id != other.tip.id && other.contains(end.timeline) && isOthers
            }
        }
        if let takeover { return .takeover(number: takeover.number) }
        guard uid != other.uid, let first = timelines.lazy.compactMap(\.origin).first,
            first.replaces.contains(where: { $0.uid == other.uid })
        else { return .none }
        let isNew = first.timeline == timelines[0].id && first.parent?.timeline.uid != uid
        return isNew ? .creation : .repeated
    }

    /// For releases that stored no origins, only backup times can order clusters.
    private var lastBackupWithoutOrigin: Timestamp? {
        timelines.filter { $0.origin == nil }.compactMap { timeline in
            timeline.backups.last.map { min($0.time, timeline.lastWrite) }
        }.max()
    }
}

extension Timeline {
    fileprivate func skips(_ incarnation: Int) -> Bool {
        origin?.skipped?.contains(incarnation) ?? false
    }

    package func continues(_ other: Timeline) -> Bool {
        id.uid == other.id.uid && other.id < id && !skips(other.id.incarnation)
    }
}

extension [Branch] {
    /// The branches of clusters that got their data from this cluster or gave it theirs, directly
    /// or not. A cluster that started empty is not related.
    func related(to uid: String, at revision: Int64) -> [Branch] {
        var uids: Set<String> = [uid]
        // Without an origin, a cluster continues the data if it has run a restore or a promotion,
        // which raise the revision.
        for branch in self where branch.timelines[0].origin == nil {
            let first = branch.timelines[0]
            if !first.restores.isEmpty, first.revision > revision { uids.insert(branch.uid) }
        }
        for _ in indices {
            for branch in self
            where uids.contains(branch.uid) || !uids.isDisjoint(with: branch.ancestors) {
                uids.formUnion(branch.ancestors.union([branch.uid]))
            }
        }
        return filter { uids.contains($0.uid) }
    }
}
