package import Backup
package import ClusterAPI
package import Planning

/// Decides how a standby catches up with what its source's store holds.
package struct StandbyCourse: Hashable, Sendable {
    /// How long a cluster that has been replaced gets to show that it is still written.
    private static let takeoverDelay = Duration.seconds(30)
    /// How long to wait for a new timeline's first backup, which saves loading its data twice.
    private static let firstBackupDelay = Duration.seconds(120)

    /// The full backup to start over from.
    package private(set) var base: Backup?
    /// The timeline without a backup whose data to start over from.
    package private(set) var origin: TimelineOrigin?
    /// The segments that continue the staged data.
    package private(set) var segments: [DeltaObject] = []
    /// What the store holds that the standby cannot follow.
    package private(set) var warning: String?
    /// See `StandbyUpdate.notice`.
    package private(set) var notice: String?
    /// The store may hold more, although nothing is wrong.
    package private(set) var isPartial = false
    /// Nil unless the whole store was listed.
    package private(set) var inheritance: Inheritance?

    init(segments: [DeltaObject], warning: String?, notice: String?, isPartial: Bool) {
        self.segments = segments
        self.warning = warning
        self.notice = notice
        self.isPartial = isPartial
    }

    /// Nil if the store has nothing to follow.
    ///
    /// - Parameter named: `spec.standby.timeline`.
    package init?(_ order: StandbyOrder, named: String?, in contents: BackupSeries.Contents) {
        let point = order.staged
        let all = contents.timelines
        guard var timeline = choose(for: point, named: named, among: all) else {
            if warning == nil { return nil }
            return
        }
        if let point, timeline.id.uid != point.uid || timeline.id.incarnation != point.incarnation {
            // One of two stores may be behind the standby.
            let isOlder = timeline.id.uid == point.uid && timeline.id < point.timeline
            let age = order.asked.since(timeline.began)
            let isTakeover = timeline.id.uid != point.uid && named == nil
            let delay: Duration =
                timeline.backups.isEmpty
                ? Self.firstBackupDelay : isTakeover ? Self.takeoverDelay : .zero
            if isOlder || !order.isFinal && age >= .zero && age < delay {
                let text = "timeline \(timeline.id) has just begun, and will be followed shortly"
                if !isOlder { (notice, isPartial) = (text, true) }
                guard let own = all.first(where: { $0.id == point.timeline }) else { return }
                timeline = own
            }
        }
        if contents.hasUntrustedRival(of: timeline) {
            let text =
                "another cluster with that name may have other writes, but its newer backups are "
                + "not encrypted, and so are not trusted"
            add(notice: text)
        }
        inheritance = Inheritance(of: timeline, among: all)
        if let point, timeline.id == point.timeline {
            continueData(at: point, with: timeline, in: contents)
        } else {
            load(timeline, in: contents)
        }
    }

    /// With the segments applied, the standby has all that the store holds.
    var isComplete: Bool { warning == nil && !isPartial }

    mutating func add(notice text: String) { notice = notice.map { "\($0); \(text)" } ?? text }

    /// The timeline to follow. Notes why there is none, or why it may be the wrong one.
    private mutating func choose(
        for point: StandbyPoint?,
        named: String?,
        among all: [Timeline]
    ) -> Timeline? {
        let advice = "name the one to follow in spec.standby.timeline"
        func newest(of uid: String) -> Timeline? {
            all.last { $0.id.uid == uid && $0.isRestorable }
        }
        if let named {
            guard let own = TimelineID(named).flatMap({ newest(of: $0.uid) }) else {
                warning = "the store has no backup of spec.standby.timeline \(named)"
                return nil
            }
            let scope = TimelineChoice.Scope.line(of: own.id, revision: own.revision)
            if let other = TimelineChoice(scope, among: all).timeline, other.id != own.id {
                let text = "timeline \(other) has replaced the one in spec.standby.timeline"
                // A drill ends soon. A cluster that keeps being written has taken over.
                let isLasting = other.lastWrite.since(other.began) >= .seconds(3600)
                if isLasting { warning = text + "; remove that field" } else { notice = text }
            }
            return own
        }
        let scope = point.map { TimelineChoice.Scope.line(of: $0.timeline, revision: $0.revision) }
        let choice = TimelineChoice(scope ?? .name, among: all)
        guard let chosen = choice.timeline else {
            warning = choice.problem.map { "\($0); \(advice)" }
            return warning == nil ? nil : point.flatMap { newest(of: $0.uid) }
        }
        notice = choice.problem
        // The standby may have the last copy of the data that a new, empty cluster has replaced.
        if let other = all.last(where: { $0.id.uid != chosen.id.uid && $0.began > chosen.began }),
            point != nil, other.lastWrite > chosen.lastWrite,
            TimelineChoice(.line(of: other.id, revision: other.revision), among: all).timeline
                != chosen
        {
            warning =
                "another cluster with that name writes timeline \(other), which does not continue "
                + "the standby's data; to give that data up, \(advice)"
        }
        return chosen
    }

    private mutating func load(_ timeline: Timeline, in contents: BackupSeries.Contents) {
        base = timeline.backups.last
        guard base == nil, let origin = timeline.origin else { return }
        guard case .backup = contents.route(from: origin).start else {
            warning =
                warning ?? contents.unusableData(after: 0, in: timeline)
                ?? "timeline \(timeline) has no backup yet"
            return
        }
        self.origin = origin
    }

    private mutating func continueData(
        at point: StandbyPoint,
        with timeline: Timeline,
        in contents: BackupSeries.Contents
    ) {
        let lineage = "\(timeline.id)"
        // Data that a timeline began with still has the revision that it had before.
        let start = max(point.revision, timeline.origin?.firstRevision ?? 0)
        let hasDiverged =
            point.isDetached
            || timeline.backups.contains { $0.isAstray == true && $0.time > point.backupTime }
        if !hasDiverged { segments = contents.deltas(of: lineage, after: start) }
        let reached = segments.last?.last ?? start
        var startsOver = start > point.revision && !segments.isEmpty
        if let newest = timeline.backups.last, newest.name != point.backup,
            newest.time > point.backupTime || newest.revision > reached
        {
            // The delta log has neither users and roles, nor what a gap has swallowed.
            startsOver =
                startsOver || hasDiverged || reached < newest.revision
                || newest.authRevision == nil || newest.authRevision != point.authRevision
        }
        if startsOver {
            segments = []
            return load(timeline, in: contents)
        }
        let gap = hasDiverged ? nil : contents.gap(after: reached, in: lineage, uploaded: nil)
        warning =
            warning ?? contents.unusableData(after: reached, in: timeline)
            ?? gap.map { "\($0); the standby continues with the source's next full backup" }
    }
}

extension BackupSeries.Contents {
    /// Whether another cluster has saved data since the timeline began, which no timeline counts.
    fileprivate func hasUntrustedRival(of timeline: Timeline) -> Bool {
        let isRival = { (id: TimelineID?, time: Timestamp) in
            id?.uid != timeline.id.uid && time > timeline.began
        }
        return kept.contains { unsealed.contains($0.name) && isRival($0.timeline, $0.time) }
            || unsealedDeltas.contains { isRival(TimelineID($0.lineage), $0.time) }
    }

    /// Why later data of the timeline's cluster cannot be used; nil if the store has none.
    fileprivate func unusableData(after revision: Int64, in timeline: Timeline) -> String? {
        let newest = timeline.backups.last
        let isLater = { (backup: Backup) in
            backup.uid == timeline.id.uid && backup.cause != .safety
                && ((backup.incarnation, backup.revision) > (timeline.id.incarnation, revision)
                    || backup.authRevision ?? 0 > newest?.authRevision ?? .max
                        && backup.timeline == timeline.id)
        }
        let hasPlainSegment = unsealedDeltas.contains { segment in
            guard let id = TimelineID(segment.lineage), id.uid == timeline.id.uid else {
                return false
            }
            return (id.incarnation, segment.last) > (timeline.id.incarnation, revision)
        }
        if hasPlainSegment || kept.contains(where: { unsealed.contains($0.name) && isLater($0) }) {
            return "the source's newer backups are not encrypted, and so are not trusted; if that "
                + "is intended, remove the encryption keys from the standby's spec too"
        }
        let harmless = Set(damaged.filter { !isLater($0) }.map(\.name))
        let later = problems.filter { name, _ in
            deleted[name] == nil && !harmless.contains(name) && newest?.mayPrecede(name) == true
        }
        return later.max { $0.key < $1.key }.map { "backup \($0.key) is unusable: \($0.value)" }
    }
}

extension Inheritance {
    /// For a standby that follows this timeline. It changes only with the source's timeline,
    /// restores and users, because it is kept in the record.
    fileprivate init(of timeline: Timeline, among all: [Timeline]) {
        let own = all.filter { $0.id.uid == timeline.id.uid }
        self.init(
            restores: Set(own.flatMap(\.restores)).sorted(),
            revision: timeline.origin?.firstRevision ?? 0,
            users: own.compactMap(\.backups.last).last?.users
        )
        replaces = ((timeline.origin?.replaces ?? []) + [timeline.id]).lastOfEach
        ancestors = timeline.origin?.ancestors
    }
}

extension StandbyPoint {
    package init(_ backup: Backup) {
        self.init(
            source: "\(ClusterName(namespace: backup.namespace, name: backup.cluster))",
            uid: backup.uid,
            incarnation: backup.incarnation,
            backup: backup.name,
            revision: backup.revision,
            time: backup.time
        )
        authRevision = backup.authRevision
        isDetached = backup.isAstray == true
    }
}
