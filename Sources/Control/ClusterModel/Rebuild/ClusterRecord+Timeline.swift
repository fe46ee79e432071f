package import ClusterAPI

/// The origin of each timeline, which is recorded before its first member starts.
extension ClusterRecord {
    /// A timeline without a backup is restored through its origin, which may depend on the previous
    /// origin. The stores may have none of them, if they were down.
    private static let keptOrigins = 8
    /// Limits how far a stray timeline number in the store can grow the record.
    private static let maxSkipped = 1000

    package var timeline: TimelineID { TimelineID(uid: uid, incarnation: incarnation) }

    /// Nil for an adopted cluster, and for a timeline that an earlier release began.
    package var origin: TimelineOrigin? { origins?.last { $0.timeline == timeline } }

    package var nextTimelineNumber: Int { max(incarnation, skippedIncarnations?.max() ?? 0) + 1 }

    package var previousTimelineNumber: Int {
        (0..<incarnation).last { skippedIncarnations?.contains($0) != true } ?? 0
    }

    /// The timeline numbers in the backup store that this record does not know, and would reuse.
    func forgottenIncarnations(_ seen: Observation) -> [Int] {
        // The Pods of new members already have the next timeline number as a label.
        if isOnKubernetes, !seedNames.isEmpty { return [] }
        let listed = (seen.prepared?.past?.replaces ?? []).filter { $0.uid == uid }
        let all = listed.map(\.incarnation) + [seen.backups?.succession?.lastIncarnation ?? 0]
        guard let last = all.max(), last >= nextTimelineNumber,
            last - incarnation <= Self.maxSkipped
        else { return [] }
        return Array(nextTimelineNumber...last)
    }

    package mutating func beginEmptyTimeline(at now: Timestamp) {
        var origin = newOrigin(.empty, at: now)
        origin.replaces = predecessorTimelines
        add(origin)
    }

    mutating func beginExternalTimeline(startingAt position: RaftPosition, at now: Timestamp) {
        var origin = newOrigin(.external, at: now)
        (origin.dataRevision, origin.firstRevision) = (position.revision, position.revision)
        if position.isFromSnapshot { origin.isFromSnapshot = true }
        origin.replaces += predecessorTimelines
        add(origin)
    }

    /// Begins the timeline of a restored or recovered cluster, in its new record.
    ///
    /// - Parameter revision: The revision at which the seed starts.
    package mutating func beginTimeline(startingAt revision: Int64, at now: Timestamp) {
        var origin = newOrigin(.recovery, at: now)
        origin.firstRevision = revision
        if let restore = activity.recovery?.restore {
            let isClone = restore.parent.map { $0.cluster != "\(cluster)" } ?? false
            origin.cause = isClone ? .clone : .restore
            origin.restore = restore.id
            origin.parent = restore.parent
            origin.dataRevision = restore.revision
            origin.ancestors += restore.ancestors ?? []
            inherit(restore.sourceUsers)
            // Only a new cluster supersedes others.
            if origins == nil, let past = restore.past, past.replacedAt != nil {
                (origin.replaces, origin.replacedAt) = (past.replaces ?? [], past.replacedAt)
            }
        } else {
            origin.dataRevision = activity.recovery?.salvaged?.revision ?? 0
            origin.parent = TimelineOrigin.Parent(
                cluster: "\(cluster)",
                timeline: TimelineID(uid: uid, incarnation: previousTimelineNumber),
                backup: nil,
                revision: origin.dataRevision
            )
        }
        origin.replaces += predecessorTimelines
        add(origin)
        let isRestore = activity.recovery?.restore != nil
        noteRevoked(
            leases: isRestore
                ? activity.recovery?.restore?.leases : activity.recovery?.salvaged?.leases
        )
    }

    mutating func beginTimeline(promoting point: StandbyPoint, isLossless: Bool, at now: Timestamp)
    {
        // An earlier attempt may have had other data.
        origins = nil
        var origin = newOrigin(.promotion, at: now)
        origin.parent = TimelineOrigin.Parent(
            cluster: point.source,
            timeline: point.timeline,
            backup: point.backup,
            revision: point.revision
        )
        origin.dataRevision = point.revision
        origin.firstRevision = point.revision + promotionBump(from: point)
        origin.replaces = (inheritance?.replaces ?? []) + predecessorTimelines
        origin.replacedAt = inheritance?.replacedAt
        if isLossless { origin.revokesLeases = nil }
        origin.ancestors = inheritance?.ancestors ?? []
        add(origin)
    }

    /// Only the UIDs of these clusters are known.
    private var predecessorTimelines: [TimelineID] {
        (predecessors ?? []).map { TimelineID(uid: $0, incarnation: 1) }
    }

    private func newOrigin(_ cause: TimelineOrigin.Cause, at now: Timestamp) -> TimelineOrigin {
        var origin = TimelineOrigin(timeline, cause, began: now)
        if origin.isRebuild, revokesLeases { origin.revokesLeases = true }
        origin.ancestors = origins?.last?.ancestors ?? []
        origin.replaces = origins?.last?.replaces ?? []
        origin.replacedAt = origins?.last?.replacedAt
        origin.skipped = skippedIncarnations
        origin.restores = (restores ?? []).filter { $0.origin == .requested }.map(\.id)
        return origin
    }

    private mutating func add(_ new: TimelineOrigin) {
        var origin = new
        let parent = origin.parent.map { [$0.timeline] } ?? []
        origin.ancestors = (origin.ancestors + parent).filter { $0.uid != uid }.lastOfEach
        // A standby has judged its source's ancestors already.
        if origins == nil {
            origin.replaces += origin.cause == .promotion ? parent : origin.ancestors
        }
        origin.replaces = origin.replaces.filter { $0.uid != uid }.lastOfEach
        origins = ((origins ?? []) + [origin]).suffix(Self.keptOrigins)
    }
}
