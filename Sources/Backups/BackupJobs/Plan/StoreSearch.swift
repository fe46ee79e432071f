import Adapters
import Backup
package import ClusterAPI
import ClusterModel
package import Controller
package import ProcessesAndFiles

/// Resolves points in time against one listing of a cluster's stores.
struct StoreSearch {
    typealias Choice = (chosen: Timeline?, caveat: String?)

    let store: KeyedSeries
    private(set) var contents: BackupSeries.Contents
    /// Distinguishes clusters of the same name; nil if the cluster is unknown locally.
    private let uid: String?
    private let known: ClusterDirectory?
    private let record: ClusterRecord?
    /// `ClusterDirectory.lastUpload`, from before the stores were listed.
    private let uploaded: StoredChange?

    private var series: BackupSeries { store.series }

    /// - Parameter known: The cluster's local state; nil if it is unknown locally.
    init(
        _ store: KeyedSeries,
        _ listed: BackupSeries.Contents,
        uid: String? = nil,
        known: ClusterDirectory? = nil,
        uploaded: StoredChange? = nil
    ) throws(OperatorError) {
        (self.store, self.uid, self.known, self.uploaded) = (store, uid, known, uploaded)
        (record, contents) = (try known?.record(), listed)
        contents.add(timelinesOf: record)
    }

    /// Lists the stores.
    init(_ store: KeyedSeries, uid: String?, known: ClusterDirectory?) throws(OperatorError) {
        let uploaded = known?.lastUpload(to: store.spec)
        let listed = try storing { () throws(StoreError) in try store.series.contents() }
        try self.init(store, listed, uid: uid, known: known, uploaded: uploaded)
    }

    /// The timeline that `latest` means for this request; none if it names a backup.
    func timeline(for wanted: ClusterSpec.Restore) throws(OperatorError) -> Choice {
        try series.checkReadable(wanted, in: contents, of: uid)
        guard wanted.backup == "latest" else { return (nil, nil) }
        return try series.timeline(for: wanted, in: contents, of: uid, uploaded: uploaded)
    }

    func plan(for moment: PointInTime) throws(OperatorError) -> RestorePlan {
        try plan(for: moment, in: try timeline(for: moment.wanted))
    }

    func plan(for moment: PointInTime, in choice: Choice) throws(OperatorError) -> RestorePlan {
        if moment.wanted.timeline == nil, let timeline = choice.chosen,
            timeline.begins(after: moment.wanted, uploaded), let origin = timeline.origin,
            origin.cause == .promotion, let source = try search(before: origin)
        {
            return try source.plan(for: moment)
        }
        var plan: RestorePlan
        let wanted: ClusterSpec.Restore
        if let timeline = choice.chosen, timeline.backups.isEmpty, let origin = timeline.origin {
            wanted = try moment.restore(from: origin.firstRevision)
            let limit = wanted.isEnd ? .max : try revision(for: wanted, of: timeline.id).1
            plan = try self.plan(from: origin, upTo: limit)
        } else {
            let named =
                if let last = choice.chosen?.backups.last { last } else {
                    try series.backup(moment.wanted.backup ?? "", in: contents, of: uid)
                }
            wanted = try moment.restore(from: named.revision)
            if !wanted.isEnd {
                plan = try self.plan(for: wanted, in: named.timeline)
            } else {
                plan = wanted.backup == "latest" ? try self.plan(after: named) : alone(named)
            }
        }
        plan.wanted = wanted
        var notes: [String?] = [choice.caveat]
        if wanted.isEnd, wanted.backup == "latest", let timeline = plan.point?.timeline {
            notes.append(contents.unrestorableWrites(after: timeline))
        }
        let caveats: [String] = notes.compactMap(\.self)
        plan.caveat = caveats.isEmpty ? nil : caveats.joined(separator: "; ")
        return plan
    }

    /// A full backup with its own users.
    func alone(_ backup: Backup) -> RestorePlan { RestorePlan(listed(backup)) }

    private func listed(_ backup: Backup) -> ListedBackup {
        ListedBackup(backup, in: contents, store)
    }

    /// The stores of a promoted cluster's source; nil if the origin names no source.
    private func search(before promotion: TimelineOrigin) throws(OperatorError) -> StoreSearch? {
        guard let record, let parent = promotion.parent else { return nil }
        let spec = record.accepted.spec.standbySource ?? record.accepted.spec.backup
        var standby = ClusterSpec.Standby()
        standby.cluster = parent.cluster
        let series = try BackupSeries(of: standby.source(in: record.namespace), spec)
        var listed = try storing { () throws(StoreError) in try series.contents() }
        let uid = parent.timeline.uid
        guard listed.timelines.contains(where: { $0.id.uid == uid && $0.isRestorable }) else {
            throw OperatorError(
                listed.outage == nil ? .notFound : .store,
                "that point precedes the promotion at \(promotion.began), and \(series.place) has "
                    + "no backup of the earlier timeline \(parent.timeline)\(listed.outageNote)",
                remedy: "name the store of \(parent.cluster) in spec.standby, with promote: true"
            )
        }
        listed.origins[promotion.timeline] = promotion
        return try StoreSearch(KeyedSeries(series, spec), listed, uid: uid)
    }

    /// The requested time or revision of a timeline that has backups.
    private func plan(for wanted: ClusterSpec.Restore, in timeline: TimelineID)
        throws(OperatorError) -> RestorePlan
    {
        let (moment, revision) = try revision(for: wanted, of: timeline)
        let name = timeline.description
        // Reject revision 0, which the snapshot tool would take to mean all revisions.
        guard revision > 0, let (base, segments) = contents.base(for: revision, in: name) else {
            let gaps = contents.gaps(in: name, uploaded: uploaded?.lastRevision(in: name))
            let blocking = gaps.last { gap in
                let end = gap.closedBy?.revision ?? gap.lastSaved
                return gap.revisions.lowerBound <= revision && revision <= end
            }
            throw unreachable(revision, of: timeline, at: blocking)
        }
        var plan = RestorePlan(listed(base), segments, to: revision, moment: moment)
        try plan.takeUsers(
            at: wanted.time.map { .time($0, revision: revision) } ?? .revision(revision)
        )
        return plan
    }

    /// The end of the changes that were saved after a backup.
    private func plan(after backup: Backup) throws(OperatorError) -> RestorePlan {
        var plan = alone(backup)
        // A backup from before counters cannot say itself that it has diverged from the log.
        if backup.counter == nil,
            let log = known.flatMap({ LogDirectory(of: $0.backups).observation() }),
            log.isAstray == true, log.incarnation == backup.incarnation,
            backup.time > log.time ?? backup.time
        {
            return plan
        }
        if backup.isAstray != true {
            let segments = try intactSegments(after: backup)
            let (reached, name) = (segments.last?.last ?? backup.revision, backup.timelineName)
            let lastUploaded = uploaded?.lastRevision(in: name)
            let gap = contents.gap(after: reached, in: name, uploaded: lastUploaded)
            if !segments.isEmpty || gap != nil {
                plan = RestorePlan(listed(backup), segments, to: reached, gap: gap)
            }
        }
        try plan.takeUsers(at: .end(of: .max))
        return plan
    }

    /// The segments that follow a backup, without the last one if that is damaged: a writer that
    /// crashes can leave a partial file in a directory store.
    private func intactSegments(after backup: Backup) throws(OperatorError) -> [DeltaObject] {
        let segments = contents.deltas(after: backup)
        guard let last = segments.last else { return [] }
        let ring = try store.spec.keyRing()
        do throws(StoreError) {
            _ = try series.content(of: last, ring)
            return segments
        } catch {
            guard error.kind == .damaged else { throw OperatorError(store: error) }
            return segments.dropLast()
        }
    }

    /// A revision of a timeline that has no backup; by default, the last that it has logged.
    func plan(from origin: TimelineOrigin, upTo limit: Int64 = .max) throws(OperatorError)
        -> RestorePlan
    {
        let end = contents.logEnd(after: origin, upTo: limit)
        guard limit == .max || end == limit else { throw unreachable(limit, of: origin.timeline) }
        var plan = try plan(along: contents.route(from: origin, upTo: limit))
        plan.reach(end, of: origin.timeline, in: series.cluster)
        return plan
    }

    /// Throws unless the route starts with a backup.
    func plan(along route: RebuildPlan) throws(OperatorError) -> RestorePlan {
        switch route.start {
        case .elsewhere(let origin): throw series.noBackup(after: origin)
        case .backup(let base, let segments, let revision):
            var plan = alone(base)
            if revision != base.revision {
                plan = RestorePlan(listed(base), segments, to: revision)
            }
            plan.add(route.legs, from: store)
            try plan.takeUsers(at: .end(of: revision))
            return plan
        }
    }

    private func unreachable(_ revision: Int64, of timeline: TimelineID, at gap: DeltaGap? = nil)
        -> OperatorError
    {
        let cause = gap.map { ": \($0)" } ?? ""
        return OperatorError(
            .notFound,
            "revision \(revision) of \(series.cluster) cannot be restored\(cause)",
            at: series.place,
            remedy: contents.restorable(besides: timeline)
        )
    }

    private func revision(for wanted: ClusterSpec.Restore, of timeline: TimelineID)
        throws(OperatorError) -> (RevisionBounds?, Int64)
    {
        try series.revision(for: wanted, of: timeline, in: contents, store.spec, uploaded)
    }
}

extension RestorePlan {
    /// Lists a cluster's stores, with the segments that wait for upload, and resolves `moment`.
    ///
    /// - Parameters:
    ///   - uid: Distinguishes clusters of the same name; nil if the cluster is unknown locally.
    ///   - known: The cluster's local state; nil if it is unknown locally.
    package init(
        at moment: PointInTime,
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        uid: String?,
        _ known: ClusterDirectory?
    ) throws(OperatorError) {
        let store = KeyedSeries(try BackupSeries(of: cluster, spec, with: known), spec)
        self = try StoreSearch(store, uid: uid, known: known).plan(for: moment)
    }
}

extension ClusterSpec.Restore {
    /// Whether it names neither a time nor a revision.
    var isEnd: Bool { time == nil && revision == nil }
}
