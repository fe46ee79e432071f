package import ClusterAPI

/// Decides which timeline has the newest data, for restores, standbys, retention and `backup list`.
///
/// A cluster's timelines are ordered by number. Between clusters, the last decision of a user
/// counts, as recorded by origins and takeovers. Clocks are not used. Between the operators of an
/// external etcd, the history number counts, and then the revision.
package enum TimelineChoice: Hashable, Sendable {
    package enum Scope: Hashable, Sendable {
        /// Any cluster with the name.
        case name
        /// The cluster with this UID, or as for `name` if it has no data.
        case cluster(String)
        /// This timeline, and the later timelines of its cluster that continue it.
        case branch(TimelineID)
        /// The clusters that share their data with this timeline at this revision.
        case line(of: TimelineID, revision: Int64)
        /// The clusters that have run this restore.
        case restored(String)
    }

    case nothing
    /// `rivals` have writes that a user has chosen to abandon.
    case one(Timeline, rivals: [Timeline])
    /// The timeline has replaced `rivals`, but they have shown signs of life since.
    case contested(Timeline, rivals: [Timeline])
    /// The timeline is the newest with this name, but its `successors` have replaced it.
    case promoted(Timeline)
    /// No recorded decision orders these timelines.
    case ambiguous([Timeline])

    package init(_ scope: Scope, among timelines: [Timeline]) {
        let all = Branch.restorable(in: timelines)
        switch scope {
        case .name: self = TimelineChoice(among: all).heedingPromotions
        case .cluster(let uid):
            let own = all.filter { $0.uid == uid }
            let found = [own.filter(\.tip.isCurrent), own].first { !$0.isEmpty }
            self = found.map(TimelineChoice.init(among:)) ?? TimelineChoice(.name, among: timelines)
        case .branch(let id):
            // A timeline that a reverted machine has resumed stands for that machine's branch.
            let next = TimelineID(uid: id.uid, incarnation: id.incarnation + 1)
            let own = all.filter { $0.contains(id) }
            let resumed = own.filter { !$0.contains(next) }
            self = TimelineChoice(among: resumed.isEmpty ? own : resumed)
        case .line(let id, let revision):
            self = TimelineChoice(among: all.related(to: id.uid, at: revision))
        case .restored(let id):
            let own = all.filter { $0.timelines.contains { $0.restores.contains(id) } }
            self = TimelineChoice(among: own).heedingPromotions
            // Continuing a restored cluster is automatic, and so must not displace a later cluster.
            let others = TimelineChoice(among: all).leaders.filter { $0.origin != nil }
            if let chosen = timeline, others.contains(where: { $0.id != chosen.id }) {
                self = .ambiguous([chosen] + others.filter { $0.id != chosen.id })
            }
        }
    }

    private init(among branches: [Branch]) {
        let unbeaten = branches.filter { branch in !branches.contains { $0.supersedes(branch) } }
        guard unbeaten.count == 1, let winner = unbeaten.first else {
            let candidates = unbeaten.isEmpty ? branches : unbeaten
            self = candidates.isEmpty ? .nothing : .ambiguous(candidates.map(\.last))
            return
        }
        let others = branches.filter { $0.tip.id != winner.tip.id }
        let rivals = others.filter { winner.isContested(by: $0, among: others) }.map(\.last)
        self =
            rivals.isEmpty
            ? .one(winner.last, rivals: others.filter(winner.lacksWrites).map(\.last))
            : .contested(winner.last, rivals: rivals)
    }

    private var heedingPromotions: TimelineChoice {
        guard let timeline, !timeline.successors.isEmpty else { return self }
        return .promoted(timeline)
    }

    /// The timeline that `latest` refers to; nil if there is none, or a user has to choose.
    package var timeline: Timeline? { if case .one(let chosen, _) = self { chosen } else { nil } }

    /// The timelines that nothing has replaced.
    package var leaders: [Timeline] {
        switch self {
        case .nothing: []
        case .one(let chosen, _), .contested(let chosen, _), .promoted(let chosen): [chosen]
        case .ambiguous(let candidates): candidates
        }
    }

    /// The timelines that a user has to choose from.
    package var candidates: [Timeline] {
        if case .contested(let chosen, let rivals) = self { [chosen] + rivals } else { leaders }
    }

    /// Why a user has to choose; nil if there is no conflict.
    package var conflict: String? { timeline == nil ? problem : nil }

    /// Why there is no choice, or what the chosen timeline lacks.
    package var problem: String? {
        switch self {
        case .nothing, .one(_, []): return nil
        case .one(_, let rivals):
            let lines = rivals.map { rival in
                "timeline \(rival) has other writes; to save them, pass its name to `backup export`"
            }
            return lines.joined(separator: "; ")
        case .contested(let successor, let rivals):
            let names = rivals.map(\.description).joined(separator: " and ")
            return "timeline \(successor) has replaced \(names), which kept running"
        case .promoted(let source):
            let names = source.successors.map(\.description).joined(separator: " and ")
            return "\(names) has replaced timeline \(source)"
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

    /// How far each branch of each cluster is saved.
    package var ends: [TimelineEnd] { Branch.all(in: timelines).map(\.tip.end) }

    /// What a takeover by this timeline replaces.
    package func ends(besides timeline: TimelineID) -> [TimelineEnd] {
        let promoted = timelines.first { $0.id == timeline }?.successors ?? []
        return ends.filter { $0.timeline != timeline }
            + promoted.map { TimelineEnd($0.timeline, revision: 0) }
    }

    /// The last timeline of the branch whose newest restorable timeline is `timeline`.
    package func tip(of timeline: Timeline) -> Timeline? {
        Branch.restorable(in: timelines).first { $0.last.id == timeline.id }?.tip
    }
}
