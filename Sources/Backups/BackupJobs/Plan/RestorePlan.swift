import Adapters
package import Backup
package import ClusterAPI
package import Controller
import EtcdProto

/// What to fetch and replay to get a cluster's data at one point. Restores, their previews, drills,
/// exports, standbys and looks at the past all resolve one, and `write` carries it out.
package struct RestorePlan {
    package enum Base {
        case backup(ListedBackup)
        case outside(SnapshotSource)
    }

    /// The part of one timeline's delta log that continues the data so far.
    struct Leg {
        let step: RebuildPlan.ReplayStep
        let store: KeyedSeries
    }

    package let base: Base
    private(set) var legs: [Leg] = []
    /// Nil if the base keeps its own users.
    private(set) var users: PastUsers?
    /// The timeline and revision of the data; nil if it is only a file.
    package private(set) var point: TimelineOrigin.Parent?
    /// The timeline that began with a base from outside, which must still have that data.
    private(set) var repeated: TimelineOrigin?
    /// When `point` was reached, if the base's store cannot tell.
    private var knownTime: Timestamp?
    /// The data in words, without the caveats.
    private var summary: String

    /// The request, with `NAME+N` resolved.
    package internal(set) var wanted = ClusterSpec.Restore()
    /// The reads around the requested time; nil unless a time was requested.
    package private(set) var moment: RevisionBounds?
    /// The gap that keeps `latest` from reaching the last saved revision.
    package private(set) var gap: DeltaGap?
    /// A warning if another timeline has writes that this one lacks.
    package internal(set) var caveat: String?

    init(_ source: SnapshotSource) { (base, summary) = (.outside(source), source.name) }

    /// A full backup alone.
    init(_ listed: ListedBackup) {
        let backup = listed.backup
        (base, summary) = (.backup(listed), "backup \(backup.name)")
        point = TimelineOrigin.Parent(
            cluster: "\(listed.store.series.cluster)",
            timeline: backup.timeline,
            backup: backup.name,
            revision: backup.revision
        )
    }

    /// A revision of a backup's own timeline. Without segments, it may precede the backup.
    init(
        _ listed: ListedBackup,
        _ segments: [DeltaObject],
        to revision: Int64,
        moment: RevisionBounds? = nil,
        gap: DeltaGap? = nil
    ) {
        self.init(listed)
        let step = RebuildPlan.ReplayStep(
            start: listed.backup.revision,
            segments: segments,
            revision: revision
        )
        (legs, self.moment, self.gap) = ([Leg(step: step, store: listed.store)], moment, gap)
        point?.revision = revision
        let next = moment?.after.map { ", and revision \($0.revision) at \($0.time)" } ?? ""
        let note = gap?.description ?? moment.map { "observed at \($0.before.time)\(next)" }
        summary = "revision \(revision)\(note.map { " (\($0))" } ?? ""), "
        summary += "based on \(listed.backup.name)"
    }

    /// Goes on with the logs of the timelines that began with this data, and have no backup.
    mutating func add(_ steps: [RebuildPlan.ReplayStep], from store: KeyedSeries) {
        legs += steps.map { Leg(step: $0, store: store) }
    }

    /// Names the point in a timeline without a backup that the legs lead to.
    mutating func reach(_ revision: Int64, of timeline: TimelineID, in cluster: ClusterName) {
        if timeline != backup?.timeline {
            summary = "revision \(revision) of timeline \(timeline), which began with \(summary)"
        }
        point = .init(cluster: "\(cluster)", timeline: timeline, backup: nil, revision: revision)
    }

    /// Goes on as a timeline did that began with this data, which its own store lacks.
    ///
    /// - Parameter store: Nil if the cluster has none.
    mutating func add(
        _ steps: [RebuildPlan.ReplayStep],
        after origin: TimelineOrigin,
        from store: KeyedSeries?
    ) throws(OperatorError) {
        if backup == nil, legs.isEmpty {
            repeated = origin
        } else {
            try check(revision, began: origin)
        }
        if let store { add(steps, from: store) }
        (moment, knownTime) = (nil, steps.last?.segments.last?.time ?? origin.began)
    }

    func check(_ revision: Int64, began origin: TimelineOrigin) throws(OperatorError) {
        if revision == origin.dataRevision { return }
        throw OperatorError(
            .refused,
            "\(listed == nil ? name : summary) has changed since timeline \(origin.timeline) began",
            remedy: "choose the data to restore with `\(cliName) restore`"
        )
    }

    mutating func takeUsers(at point: UsersChoice.Point) throws(OperatorError) {
        guard let listed else { return }
        users = try PastUsers(at: point, from: listed)
    }

    /// Refuses a revision whose users and roles are not saved, unless a restore has accepted that.
    package func checkUsers() throws(OperatorError) {
        guard let listed, isOfBasesTimeline else { return }
        try users?.check(against: segments.last, listed.store)
    }

    package var listed: ListedBackup? { if case .backup(let listed) = base { listed } else { nil } }

    package var backup: Backup? { listed?.backup }

    /// Set if only one of two stores could be listed.
    package var outage: BackupSeries.Contents.Outage? { listed?.contents.outage }

    package var segments: [DeltaObject] { legs.flatMap(\.step.segments) }

    /// The last revision in the snapshot; 0 if only the file can tell. `point` has a higher one if
    /// a restore began a timeline with this data and its leases, and nothing has changed since.
    package var revision: Int64 { legs.last?.step.revision ?? backup?.revision ?? 0 }

    package var isOfBasesTimeline: Bool { backup != nil && point?.timeline == backup?.timeline }

    /// Whether the base needs any change.
    package var replays: Bool { !legs.isEmpty || users?.replacement != nil }

    /// The auth revision of the users and roles in the snapshot.
    package var authRevision: UInt64? { users?.replacement?.authRevision ?? backup?.authRevision }

    /// Nil if the users and roles are the base's own.
    package var usersTime: Timestamp? { users?.time.map { max($0, backup?.time ?? $0) } }

    /// The timelines that the data has come from, as far as the base's store knows.
    var ancestors: [TimelineID]? {
        guard let origins = listed?.contents.origins, let point, let backup else { return nil }
        return (origins[point.timeline] ?? origins[backup.timeline])?.ancestors
    }

    /// A short name for messages.
    package var name: String {
        switch base {
        case .backup(let listed): replays ? "revision \(revision)" : "backup \(listed.backup.name)"
        case .outside(let source): source.name
        }
    }

    /// Describes the data for a preview, and for the status of the restore.
    package var source: String {
        let notes: [String] = [outage?.caveat, caveat, users?.problem].compactMap(\.self)
        return summary + notes.map { " (\($0))" }.joined()
    }

    /// When the data was as it is here; nil if it is only a file. May read a segment.
    func observationTime() throws(OperatorError) -> Timestamp? {
        if let known = knownTime ?? moment?.before.time { return known }
        guard let listed, let point else { return nil }
        if point.revision != revision, let origin = listed.contents.origins[point.timeline] {
            return origin.began
        }
        guard let last = legs.last?.step.segments.last ?? segments.last else {
            return listed.backup.time
        }
        if last.last == revision { return last.time }
        let read = try listed.store.delta(last).moments.first { $0.revision >= revision }
        return read.map { Timestamp(milliseconds: $0.ended) } ?? last.time
    }

    /// The time of the last change, or of a later heartbeat that reports nothing beyond it.
    func completeUntil() throws(OperatorError) -> Timestamp? {
        guard let changed = try observationTime() else { return nil }
        guard let point, let last = listed?.contents.notes.lastSigns[point.timeline.uid],
            last.timeline == point.timeline, let word = last.word, word.revision == point.revision,
            word.authRevision <= authRevision ?? .max
        else { return changed }
        return max(changed, word.time)
    }

    /// Describes the revision and when it was observed. May read a segment.
    package func resolution() -> String {
        guard let point else { return name }
        do throws(OperatorError) {
            let time = try observationTime().map { ", observed at \($0)" } ?? ""
            return "revision \(point.revision)\(time)"
        } catch {
            // Reading the data will fail too, and that also marks any damage in the store.
            return "revision \(point.revision), whose time cannot be read: \(error.what)"
        }
    }

    /// Describes when the revision was written, as exactly as the log knows; nil if it does not.
    package func written() throws(OperatorError) -> String? {
        guard let leg = legs.last, let last = leg.step.segments.last else { return nil }
        let ring = try leg.store.spec.keyRing()
        let times = try storing { () throws(StoreError) in
            try leg.store.series.times(of: revision, in: last, ring)
        }
        return times.map { "between \($0.notBefore) and \($0.notAfter)" }
    }
}
