package import Backup
package import ClusterAPI
package import ClusterModel

/// Decides how a standby catches up with what its source's store holds.
package struct StandbySyncPlan: Hashable, Sendable {
    /// How long a standby keeps its data when a new timeline appears.
    package enum Patience {
        case none
        /// This saves loading the timeline's data twice.
        case untilFirstBackup
        /// Also until the source's next heartbeat shows whether it has really been replaced.
        case untilSourceIsSilent
    }

    /// The full backup to start over from.
    package private(set) var base: Backup?
    /// The timeline without a backup whose data to start over from.
    package private(set) var origin: TimelineOrigin?
    /// The segments that continue the staged data.
    package private(set) var segments: [DeltaObject] = []
    /// The users and roles that replace those of the staged data, or else of `base`.
    package private(set) var users: UsersObject?
    /// Describes data in the store that the standby cannot follow.
    package private(set) var warning: String?
    package private(set) var caveats: [Caveat] = []
    /// Nil unless the whole store was listed.
    package private(set) var inheritance: InheritedMetadata?
    /// The UID of the cluster that `inheritance` describes.
    private var followed: String?

    init(segments: [DeltaObject], warning: String?, caveats: [Caveat]) {
        self.segments = segments
        self.warning = warning
        self.caveats = caveats
    }

    /// Nil if the store has nothing to follow.
    ///
    /// - Parameters:
    ///   - named: `spec.standby.timeline`.
    ///   - saved: The last revision of the standby's timeline that the source reports as uploaded.
    package init?(
        _ order: StandbyFetchRequest,
        named: String?,
        in contents: BackupSeries.Contents,
        saved: Int64,
        waits: Patience
    ) {
        let point = order.staged
        let all = contents.timelines
        guard var timeline = choose(for: point, named: named, among: all) else {
            if warning == nil { return nil }
            return
        }
        if let point, timeline.id != point.timeline {
            let own = all.first { $0.id == point.timeline && $0.isRestorable }
            // The store may be behind the standby, or be one that the source has left.
            if own == nil, timeline.id.uid == point.uid, timeline.id < point.timeline {
                let advice =
                    contents.outage?.caveat
                    ?? "to go back to \(timeline), create the standby again"
                warning = "the store lacks the standby's timeline \(point.timeline); \(advice)"
                return
            }
            // Only a person knows whether an external etcd was restored, or emptied by accident.
            if timeline.origin?.cause == .external, timeline.id.uid == point.uid,
                timeline.id > point.timeline, named != "\(timeline.id)"
            {
                warning =
                    "the source was restored or recreated, and now writes timeline \(timeline); "
                    + "to give up the standby's data for it, name it in spec.standby.timeline"
                guard let own else { return }
                timeline = own
            } else if waits != .none && timeline.backups.isEmpty
                || waits == .untilSourceIsSilent && timeline.id.uid != point.uid && named == nil
            {
                warning =
                    warning ?? "timeline \(timeline.id) has just begun, and is not followed yet"
                guard let own else { return }
                timeline = own
            }
        }
        if let next = contents.tip(of: timeline), next.id != timeline.id {
            warning = warning ?? "timeline \(next) has no backup yet"
        }
        warning = warning ?? contents.unrestorableWrites(after: timeline.id)
        if contents.hasUntrustedRival(of: timeline) {
            let text =
                "another cluster with that name may have other writes, but its newer backups are "
                + "not encrypted, and so are not trusted"
            note(.otherCluster, text)
        }
        (inheritance, followed) = (InheritedMetadata(of: timeline, among: all), timeline.id.uid)
        if order.isFinal { inheritance?.replace(contents.ends) }
        if let point, timeline.id == point.timeline {
            continueData(at: point, with: timeline, in: contents, saved: saved)
        } else {
            load(timeline, in: contents)
        }
    }

    /// Whether the standby has everything in the store once the segments are applied.
    var isComplete: Bool { warning == nil }

    var hasDownload: Bool { base != nil || origin != nil || users != nil || !segments.isEmpty }

    mutating func note(_ kind: Caveat.Kind, _ text: String) { caveats.append(Caveat(kind, text)) }

    /// Until the source's next full backup, the standby lacks the users in the delta log.
    mutating func note(unreadableUsers error: StoreError) {
        guard base == nil, origin == nil else { return }
        warning = warning ?? "\(error); the source's next full backup brings its users"
    }

    /// Reads the source's ledger of users, for the promotion.
    mutating func readLedger(
        in series: BackupSeries,
        _ contents: BackupSeries.Contents,
        _ ring: KeyRing
    ) throws(StoreError) {
        guard let followed else { return }
        let stored = try series.ledger(of: followed, for: nil, in: contents, ring)
        inheritance?.ledger = stored.ledger?.bounded
        if let problem = stored.problem { note(.oldUsers, problem) }
    }

    /// The timeline to follow. Records why there is none, or why it may be the wrong one.
    private mutating func choose(
        for point: StandbyPoint?,
        named: String?,
        among all: [Timeline]
    ) -> Timeline? {
        let advice = "name the one to follow in spec.standby.timeline"
        func newest(continuing id: TimelineID) -> Timeline? {
            let found = TimelineChoice(.branch(id), among: all)
            guard case .ambiguous = found else { return found.leaders.first }
            warning = found.problem.map { "\($0); \(advice)" }
            return nil
        }
        func line(of id: TimelineID, at revision: Int64) -> TimelineChoice {
            TimelineChoice(.line(of: id, revision: revision), among: all)
        }
        func unrelated(_ other: Timeline) -> String {
            "another cluster with that name writes timeline \(other), which does not continue the "
                + "standby's data"
        }
        if let named {
            guard let own = TimelineID(named).flatMap(newest) else {
                warning = warning ?? "the store has no backup of spec.standby.timeline \(named)"
                return nil
            }
            let leaders = line(of: own.id, at: own.revision).leaders
            let other = leaders.contains(own) ? nil : leaders.last.map { "timeline \($0)" }
            if let other = other ?? own.successors.last?.description {
                let text =
                    "\(other) has replaced the one in spec.standby.timeline; unless that was a "
                    + "drill, remove that field"
                note(.otherCluster, text)
            }
            return own
        }
        let overall = TimelineChoice(.name, among: all)
        let choice = point.map { line(of: $0.timeline, at: $0.revision) } ?? overall
        // While a user has to choose, the standby stays with its own cluster.
        guard let chosen = choice.timeline ?? point.flatMap({ newest(continuing: $0.timeline) })
        else {
            let conflict = choice.conflict ?? overall.conflict ?? overall.timeline.map(unrelated)
            warning = warning ?? conflict.map { "\($0); \(advice)" }
            return nil
        }
        if let promoted = chosen.successors.last {
            let ways =
                promoted.isDeleted
                ? "if that was a drill, this ends when the source next writes to its store; if the "
                    + "source is gone, \(advice)"
                : "to follow it, put its name and store in spec.standby; if it is a drill, delete "
                    + "it or \(advice)"
            warning = "\(promoted) has replaced the source; \(ways)"
        } else if case .contested(let successor, [chosen]) = overall, successor.isDeleted {
            // The source has outlived it, and reports the conflict itself.
        } else if let conflict = choice.conflict ?? overall.conflict {
            warning = "\(conflict); \(advice)"
        } else if let other = overall.timeline, other.id != chosen.id {
            // The standby may have the last copy of data that a new, empty cluster has replaced.
            warning = "\(unrelated(other)); \(advice)"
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
        in contents: BackupSeries.Contents,
        saved: Int64
    ) {
        let timelineName = "\(timeline.id)"
        // Data that a timeline began with still has the revision that it had before.
        let start = max(point.revision, timeline.origin?.firstRevision ?? 0)
        let later = timeline.backups(after: point)
        let loaded = timeline.backups.first { $0.name == point.backup }
        let hasDiverged =
            point.isDetached
            || later.contains { $0.isAstray == true || loaded.map($0.contradicts) == true }
        if !hasDiverged { segments = contents.deltas(of: timelineName, after: start) }
        let reached = segments.last?.last ?? start
        var startsOver = start > point.revision && !segments.isEmpty
        let logged = hasDiverged ? nil : contents.users(of: timelineName).last
        if let newest = later.last {
            // The delta log lacks the revisions in a gap, and perhaps the users.
            let known = point.authRevision.map { max($0, logged?.authRevision ?? 0) }
            let lacksUsers = known == nil || newest.authRevision ?? .max > known ?? 0
            startsOver = startsOver || hasDiverged || reached < newest.revision || lacksUsers
        }
        if startsOver {
            segments = []
            return load(timeline, in: contents)
        }
        if logged?.authRevision ?? 0 > point.authRevision ?? .max { users = logged }
        let gap =
            hasDiverged ? nil : contents.gap(after: reached, in: timelineName, uploaded: saved)
        warning =
            warning ?? contents.unusableData(after: reached, in: timeline)
            ?? gap.map { "\($0); the standby continues with the source's next full backup" }
    }
}

extension Timeline {
    /// The backups that are newer than the one that a standby has loaded.
    fileprivate func backups(after point: StandbyPoint) -> ArraySlice<Backup> {
        if let index = backups.firstIndex(where: { $0.name == point.backup }) {
            return backups[(index + 1)...]
        }
        // The loaded backup has been pruned, is only in another store, or belongs to the previous
        // timeline.
        return backups.drop { backup in
            guard let known = point.authRevision else { return false }
            return backup.revision <= point.revision && backup.authRevision ?? 0 <= known
                && backup.isAstray != true
        }
    }
}

extension Backup {
    /// Whether the cluster was reverted since it took the earlier backup.
    fileprivate func contradicts(_ earlier: Backup) -> Bool {
        revision < earlier.revision || authRevision ?? .max < earlier.authRevision ?? 0
            || (revision, compactRevision) == (earlier.revision, earlier.compactRevision)
                && hash != earlier.hash
    }
}

extension BackupSeries.Contents {
    /// Whether another cluster has saved untrusted data that this timeline has not replaced.
    fileprivate func hasUntrustedRival(of timeline: Timeline) -> Bool {
        let replaced = timeline.origin?.replacedAt ?? []
        let isRival = { (id: TimelineID?, revision: Int64) in
            id?.uid != timeline.id.uid
                && !replaced.contains { $0.timeline == id && $0.revision >= revision }
        }
        return kept.contains { unsealed.contains($0.name) && isRival($0.timeline, $0.revision) }
            || unsealedDeltas.contains { isRival(TimelineID($0.timelineName), $0.last) }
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
            guard let id = TimelineID(segment.timelineName), id.uid == timeline.id.uid else {
                return false
            }
            return (id.incarnation, segment.last) > (timeline.id.incarnation, revision)
        }
        if hasPlainSegment || kept.contains(where: { unsealed.contains($0.name) && isLater($0) }) {
            return "the source's newer backups are not encrypted, and a standby with keys trusts "
                + "only encrypted ones; encrypt them again, or create another standby without keys"
        }
        let harmless = Set(damaged.filter { !isLater($0) }.map(\.name))
        let later = problems.filter { name, _ in
            deleted[name] == nil && !harmless.contains(name) && newest?.mayPrecede(name) == true
        }
        return later.max { $0.key < $1.key }.map { "backup \($0.key) is unusable: \($0.value)" }
    }
}

extension InheritedMetadata {
    /// For a standby that follows this timeline. It changes only with the source's timeline,
    /// restores, users and defaults, because it is kept in the record.
    fileprivate init(of timeline: Timeline, among all: [Timeline]) {
        let own = all.filter { $0.id.uid == timeline.id.uid }
        self.init(
            restores: Set(own.flatMap(\.restores)).sorted(),
            revision: timeline.origin?.firstRevision ?? 0,
            users: own.compactMap(\.backups.last).last?.users
        )
        replaces = ((timeline.origin?.replaces ?? []) + [timeline.id]).lastOfEach
        replacedAt = timeline.origin?.replacedAt
        ancestors = timeline.origin?.ancestors
        defaults = own.compactMap(\.backups.last).last?.continuedDefaults
    }

    /// A promotion replaces every cluster that the store has by then, and those elsewhere whose
    /// ends its source has recorded. Without an end, no later write would contest the promotion.
    fileprivate mutating func replace(_ ends: [TimelineEnd]) {
        replacedAt = ends.inheriting(replacedAt)
        replaces = replacedAt?.map(\.timeline).lastOfEach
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
