package import ClusterAPI

/// Which timeline has the newest data. Restores, standbys, retention and `backup list` all ask
/// this.
///
/// A cluster's timelines are ordered by their incarnations. Between clusters, origins say which
/// has replaced which. Clocks decide only whether both have been written since.
package enum TimelineChoice: Hashable, Sendable {
    /// Whose data is wanted.
    package enum Scope: Hashable, Sendable {
        /// That of any cluster with the name.
        case name
        /// That of the cluster with this UID; if it has none, as for `name`.
        case cluster(String)
        /// That of the clusters which share their data with this timeline, at this revision.
        case line(of: TimelineID, revision: Int64)
        /// That of the clusters which have run this restore.
        case restored(String)
    }

    case nothing
    /// `rivals` have writes that it lacks, and ended long before it.
    case one(Timeline, rivals: [Timeline])
    /// Only a user can tell.
    case ambiguous([Timeline])

    package init(_ scope: Scope, among timelines: [Timeline]) {
        let all = History.all(in: timelines)
        var candidates = all
        switch scope {
        case .name: break
        case .cluster(let uid):
            if let own = all.first(where: { $0.uid == uid }) { candidates = [own] }
        case .line(let id, let revision): candidates = all.related(to: id.uid, at: revision)
        case .restored(let id):
            candidates = all.filter { $0.timelines.contains { $0.restores.contains(id) } }
        }
        let unbeaten = candidates.filter { history in
            !candidates.contains { $0.uid != history.uid && $0.supersedes(history) }
        }
        if candidates.isEmpty {
            self = .nothing
        } else if unbeaten.count == 1 {
            let rivals = candidates.filter { unbeaten[0].lacksWrites(of: $0) }
            self = .one(unbeaten[0].last, rivals: rivals.map(\.last))
        } else {
            self = .ambiguous((unbeaten.isEmpty ? candidates : unbeaten).map(\.last))
        }
    }

    package var timeline: Timeline? { if case .one(let chosen, _) = self { chosen } else { nil } }

    /// Why there is no choice, or what the chosen timeline lacks.
    package var problem: String? {
        switch self {
        case .nothing, .one(_, []): return nil
        case .one(_, let rivals):
            let lines = rivals.map { rival in
                "timeline \(rival) has other writes; to save them, pass its name to `backup export`"
            }
            return lines.joined(separator: "; ")
        case .ambiguous(let candidates):
            let names = candidates.map(\.description).joined(separator: " or ")
            return "cannot tell which timeline has the newest data: \(names)"
        }
    }
}

extension BackupSeries.Contents {
    package func choice(_ scope: TimelineChoice.Scope) -> TimelineChoice {
        TimelineChoice(scope, among: timelines)
    }
}

/// The timelines of one cluster, in order.
private struct History {
    /// A cluster wins if it was still written this long after the one that it replaced.
    private static let successorMargin = Duration.seconds(600)
    /// The replaced one needs longer, because its successor may only be idle.
    private static let predecessorMargin = Duration.seconds(7200)

    let timelines: [Timeline]
    /// The newest that can be restored.
    let last: Timeline

    static func all(in timelines: [Timeline]) -> [History] {
        let clusters = Dictionary(grouping: timelines, by: \.id.uid).sorted { $0.key < $1.key }
        return clusters.compactMap { _, own in
            let ordered = own.sorted { $0.id < $1.id }
            return ordered.last(where: \.isRestorable).map { History(timelines: ordered, last: $0) }
        }
    }

    var uid: String { last.id.uid }
    var began: Timestamp { timelines[0].began }
    var lastWrite: Timestamp { timelines.map(\.lastWrite).max() ?? began }
    var lastChange: Timestamp { timelines.map(\.lastChange).max() ?? began }
    var hasOrigin: Bool { timelines.contains { $0.origin != nil } }

    var ancestors: Set<String> {
        Set(timelines.flatMap { $0.origin?.ancestors ?? [] }.map(\.uid))
    }

    /// The origin with which it took the other's place.
    private func takeover(of other: History) -> TimelineOrigin? {
        timelines.compactMap(\.origin).first { $0.replaces.contains { $0.uid == other.uid } }
    }

    /// It came second: by the origins if they say so, and otherwise by time.
    private func follows(_ other: History) -> Bool {
        switch (takeover(of: other), other.takeover(of: self)) {
        case (_?, nil): true
        case (nil, _?): false
        case (let own?, let theirs?): (own.began, uid) > (theirs.began, other.uid)
        case (nil, nil): (began, uid) > (other.began, other.uid)
        }
    }

    /// Whether the cluster that came first has changed since this one took over, or the two have
    /// taken over from the same one.
    private func isContested(by first: History) -> Bool {
        guard let takeover = takeover(of: first) else {
            return first.lastChange > began || !ancestors.isDisjoint(with: first.ancestors)
        }
        // The two sites' clocks may differ, so revisions decide where they can.
        if let fork = takeover.parent, fork.timeline == first.last.id,
            first.last.revision <= fork.revision
        {
            return false
        }
        return first.lastChange > takeover.began
    }

    func supersedes(_ other: History) -> Bool {
        guard hasOrigin || other.hasOrigin else {
            return (lastBackup, uid) > (other.lastBackup, other.uid)
        }
        let lead = lastWrite.since(other.lastWrite)
        guard follows(other) else {
            return other.isContested(by: self) && lead >= Self.predecessorMargin
        }
        return isContested(by: other)
            ? lead >= Self.successorMargin : lead + Self.predecessorMargin > .zero
    }

    private var lastBackup: Timestamp {
        timelines.compactMap(\.backups.last?.time).filter { $0 <= lastWrite }.max() ?? began
    }

    /// The other has writes that no user has chosen to give up.
    func lacksWrites(of other: History) -> Bool {
        guard other.uid != uid, hasOrigin || other.hasOrigin else { return false }
        guard follows(other) else { return true }
        if let takeover = takeover(of: other), takeover.cause == .promotion,
            let fork = takeover.parent, fork.timeline == other.last.id
        {
            return other.last.revision > fork.revision
        }
        return isContested(by: other)
    }
}

extension [History] {
    /// The clusters whose data has come from this one or gone into it, however indirectly. One
    /// that started empty is not among them.
    fileprivate func related(to uid: String, at revision: Int64) -> [History] {
        var uids: Set<String> = [uid]
        // Without an origin, a cluster continues the data if it has run a restore or a promotion,
        // which raise the revision.
        for history in self where history.timelines[0].origin == nil {
            let first = history.timelines[0]
            if !first.restores.isEmpty, first.revision > revision { uids.insert(history.uid) }
        }
        for _ in indices {
            for history in self
            where uids.contains(history.uid) || !uids.isDisjoint(with: history.ancestors) {
                uids.formUnion(history.ancestors.union([history.uid]))
            }
        }
        return filter { uids.contains($0.uid) }
    }
}
