package import ClusterAPI

/// How to rebuild the data of a timeline that has no backup yet: repeat its origin, and then replay
/// its delta log.
package struct RebuildPlan: Hashable, Sendable {
    package enum Start: Hashable, Sendable {
        /// A backup, and the segments that bring it to the revision.
        case backup(Backup, [DeltaObject], revision: Int64)
        /// The store lacks the data that this timeline began with.
        case elsewhere(TimelineOrigin)
    }

    /// The delta log of one timeline, which started from the data that the route has built so far.
    package struct ReplayStep: Hashable, Sendable {
        /// The revision that the timeline began at.
        package let start: Int64
        package let segments: [DeltaObject]
        package let revision: Int64
        /// Whether the timeline started without the leases in that data.
        package let revokesLeases: Bool

        package init(
            start: Int64,
            segments: [DeltaObject],
            revision: Int64,
            revokesLeases: Bool = false
        ) {
            (self.start, self.segments, self.revision) = (start, segments, revision)
            self.revokesLeases = revokesLeases
        }
    }

    package var start: Start
    /// Each leg has at least one change, or revokes leases.
    package var legs: [ReplayStep] = []
}

extension BackupSeries.Contents {
    /// Origins come from the store, and could form a cycle.
    private static let maxRouteLength = 32

    /// The route to a revision of the origin's timeline, or as far as its log goes without a gap.
    package func route(from origin: TimelineOrigin, upTo limit: Int64 = .max) -> RebuildPlan {
        route(from: origin, upTo: limit, depth: 0)
    }

    /// The route to exactly this revision; nil if the store lacks a part of it.
    package func route(to point: TimelineOrigin.Parent) -> RebuildPlan? {
        route(to: point, depth: 0)
    }

    /// The last revision that the origin's timeline has logged without a gap, up to a limit.
    package func logEnd(after origin: TimelineOrigin, upTo limit: Int64 = .max) -> Int64 {
        leg(after: origin, upTo: limit)?.revision ?? origin.firstRevision
    }

    /// Whether the origin's timeline can be restored without a backup of its own. After a recovery,
    /// that holds only while the store has the surviving member's data. Otherwise the previous
    /// timeline is used instead.
    package func canRepeat(_ origin: TimelineOrigin) -> Bool {
        if origin.isRepeatable { return true }
        return origin.matchesParent == true && route(from: origin).start != .elsewhere(origin)
    }

    /// Describes the writes that recoveries from this timeline have logged, and that no restore can
    /// reach before their first backup; nil if there are none.
    package func unrestorableWrites(after timeline: TimelineID) -> String? {
        var line: Set<TimelineID> = [timeline]
        var notes: [String] = []
        for origin in originsInUse where origin.cause == .recovery {
            guard let parent = origin.parent, line.contains(parent.timeline), !canRepeat(origin)
            else { continue }
            line.insert(origin.timeline)
            let end = logEnd(after: origin)
            guard end > origin.firstRevision else { continue }
            notes.append(
                "saved revisions \(origin.firstRevision + 1) to \(end) of timeline "
                    + "\(origin.timeline) cannot be used: they continue a surviving "
                    + "member's data at revision \(parent.revision), which no backup is known to "
                    + "have"
            )
        }
        return notes.isEmpty ? nil : notes.joined(separator: "; ")
    }

    private func route(from origin: TimelineOrigin, upTo limit: Int64, depth: Int) -> RebuildPlan {
        var route = RebuildPlan(start: .elsewhere(origin))
        if origin.isRepeatable || origin.matchesParent == true, depth < Self.maxRouteLength,
            let parent = origin.parent,
            let found = self.route(to: parent, depth: depth + 1), mayStart(origin, with: found)
        {
            route = found
        }
        if let leg = leg(after: origin, upTo: limit) { route.legs.append(leg) }
        return route
    }

    /// An origin is not encrypted, so it must not lead an encrypted cluster to unencrypted data.
    private func mayStart(_ origin: TimelineOrigin, with route: RebuildPlan) -> Bool {
        guard case .backup(let base, _, _) = route.start, base.keyID == nil else { return true }
        return !backups.contains { $0.uid == origin.timeline.uid && $0.keyID != nil }
    }

    private func leg(after origin: TimelineOrigin, upTo limit: Int64) -> RebuildPlan.ReplayStep? {
        let start = origin.firstRevision
        let segments = deltas(of: origin.timeline.description, after: start, upTo: limit)
        let revokes = origin.revokesLeases == true && limit >= start
        if segments.isEmpty, !revokes { return nil }
        let end = segments.last.map { min($0.last, limit) } ?? start
        return RebuildPlan.ReplayStep(
            start: start,
            segments: segments,
            revision: end,
            revokesLeases: revokes
        )
    }

    private func route(to point: TimelineOrigin.Parent, depth: Int) -> RebuildPlan? {
        let (revision, origin) = (point.revision, origins[point.timeline])
        // The named backup may have been marked as deleted since.
        let named = backups.first { $0.name == point.backup && $0.timeline == point.timeline }
        if let named, named.revision == revision {
            return RebuildPlan(start: .backup(named, [], revision: revision))
        }
        if revision >= origin?.firstRevision ?? 0,
            let (base, segments) = base(for: revision, in: point.timeline.description)
        {
            return RebuildPlan(start: .backup(base, segments, revision: revision))
        }
        if let named {
            let segments = deltas(after: named, upTo: revision)
            if segments.last?.last ?? 0 >= revision {
                return RebuildPlan(start: .backup(named, segments, revision: revision))
            }
        }
        guard let origin, origin.isRebuild, logEnd(after: origin, upTo: revision) >= revision
        else { return nil }
        let found = route(from: origin, upTo: revision, depth: depth)
        return origin.isRepeatable || found.start != .elsewhere(origin) ? found : nil
    }

    /// The origins of rebuilt timelines that are newer than their cluster's last backup.
    package var originsInUse: [TimelineOrigin] {
        let newest = Dictionary(present.map { ($0.uid, $0.incarnation) }, uniquingKeysWith: max)
        let found = origins.filter { id, origin in
            origin.isRebuild && id.incarnation > newest[id.uid] ?? 0
        }
        return found.sorted { $0.key < $1.key }.map(\.value)
    }
}
