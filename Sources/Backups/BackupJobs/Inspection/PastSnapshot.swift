import Adapters
package import Backup
package import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import EtcdProto
package import ProcessesAndFiles

/// A cluster's keyspace at a past point in time, for inspection.
package struct PastSnapshot {

    package let backup: Backup
    /// The target in the delta log; nil if the backup alone is enough.
    package private(set) var target: LogTarget?
    /// For a timeline without a backup: the logs that continue the data that it began with.
    package private(set) var legs: [RebuildPlan.ReplayStep] = []
    /// Nil if the backup was requested by name, and so keeps its own users.
    private var users: PastUsers?
    /// The timeline and revision of the data.
    package private(set) var point: TimelineOrigin.Parent
    /// The request, with `NAME+N` resolved.
    package private(set) var wanted = ClusterSpec.Restore()
    /// A warning if another timeline has writes that this one lacks.
    package private(set) var caveat: String?
    package let contents: BackupSeries.Contents
    package let series: BackupSeries
    package let spec: ClusterSpec.Backup

    /// - Parameters:
    ///   - listed: The listing of the series.
    ///   - uid: Distinguishes clusters of the same name; nil if the cluster is unknown locally.
    ///   - known: The cluster's local state directory; nil if it is unknown locally.
    ///   - uploaded: `ClusterDirectory.lastUpload`, from before the series was listed.
    init(
        at moment: PointInTime,
        in listed: BackupSeries.Contents,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        uid: String?,
        _ known: ClusterDirectory?,
        uploaded: StoredChange?
    ) throws(OperatorError) {
        var contents = listed
        let record = try known?.record()
        contents.add(timelinesOf: record)
        try series.checkReadable(moment.wanted, in: contents, of: uid)
        let name = moment.wanted.backup ?? ""
        let choice =
            name == "latest"
            ? try series.timeline(for: moment.wanted, in: contents, of: uid, uploaded: uploaded)
            : (chosen: nil, caveat: nil)
        if moment.wanted.timeline == nil, let timeline = choice.chosen,
            timeline.begins(after: moment.wanted, uploaded), let origin = timeline.origin,
            origin.cause == .promotion, let record,
            let earlier = try Self.find(moment, before: origin, record)
        {
            self = earlier
            return
        }
        if let timeline = choice.chosen, timeline.backups.isEmpty, let origin = timeline.origin {
            let wanted = try moment.restore(from: origin.firstRevision)
            var limit = Int64.max
            if wanted.time != nil || wanted.revision != nil {
                limit = try series.revision(
                    for: wanted,
                    of: "\(timeline.id)",
                    in: contents,
                    spec,
                    uploaded
                ).1
            }
            try self.init(from: origin, upTo: limit, in: contents, series, spec)
            self.wanted = wanted
        } else {
            let named =
                if let last = choice.chosen?.backups.last { last } else {
                    try series.backup(name, in: contents, of: uid)
                }
            let wanted = try moment.restore(from: named.revision)
            let target = try LogTarget(
                wanted,
                near: named,
                in: contents,
                series,
                spec,
                uploaded: uploaded
            )
            self.init(named, target, in: contents, series, spec)
            self.wanted = wanted
            if let time = wanted.time {
                try takeUsers(at: .time(time, revision: revision))
            } else if wanted.revision != nil {
                try takeUsers(at: .revision(revision))
            } else if name == "latest" {
                try takeUsers(at: .end(of: .max))
            }
        }
        let isEnd = name == "latest" && self.wanted.time == nil && self.wanted.revision == nil
        let stranded: String? = isEnd ? contents.unrestorableWrites(after: point.timeline) : nil
        let notes: [String] = [choice.caveat, stranded].compactMap(\.self)
        caveat = notes.isEmpty ? nil : notes.joined(separator: "; ")
    }

    /// Looks in the stores of a promoted cluster's source. Nil if the origin names no source.
    private static func find(
        _ moment: PointInTime,
        before promotion: TimelineOrigin,
        _ record: ClusterRecord
    ) throws(OperatorError) -> PastSnapshot? {
        guard let parent = promotion.parent else { return nil }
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
        return try PastSnapshot(at: moment, in: listed, series, spec, uid: uid, nil, uploaded: nil)
    }

    init(
        _ named: Backup,
        _ target: LogTarget?,
        in contents: BackupSeries.Contents,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup
    ) {
        let base = target?.base ?? named
        (backup, self.target) = (base, target)
        point = TimelineOrigin.Parent(
            cluster: "\(series.cluster)",
            timeline: base.timeline,
            backup: base.name,
            revision: target?.revision ?? base.revision
        )
        (self.contents, self.series, self.spec) = (contents, series, spec)
    }

    /// Throws unless the route starts with a backup.
    init(
        _ route: RebuildPlan,
        in contents: BackupSeries.Contents,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup
    ) throws(OperatorError) {
        switch route.start {
        case .elsewhere(let origin): throw series.noBackup(after: origin)
        case .backup(let base, let segments, let revision):
            self.init(
                base,
                LogTarget(base, segments, revision: revision),
                in: contents,
                series,
                spec
            )
            legs = route.legs
            try takeUsers(at: .end(of: revision))
        }
    }

    /// A revision of a timeline that has no backup; by default, the last that it has logged.
    init(
        from origin: TimelineOrigin,
        upTo limit: Int64 = .max,
        in contents: BackupSeries.Contents,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup
    ) throws(OperatorError) {
        let end = contents.logEnd(after: origin, upTo: limit)
        guard limit == .max || end == limit else {
            throw OperatorError(
                .notFound,
                "revision \(limit) of \(series.cluster) cannot be restored",
                at: series.place,
                remedy: "restorable: \(contents.reach(of: "\(origin.timeline)"))"
            )
        }
        try self.init(contents.route(from: origin, upTo: limit), in: contents, series, spec)
        (point.timeline, point.backup, point.revision) = (origin.timeline, nil, end)
    }

    /// The last revision in the snapshot. `point` has a higher one if a restore began a timeline
    /// with this data and its leases, and nothing has changed since.
    var revision: Int64 { legs.last?.revision ?? target?.revision ?? backup.revision }

    /// Whether the backup's own snapshot needs no further changes.
    var isBackup: Bool { target == nil && legs.isEmpty && users?.replacement == nil }

    /// The auth revision of the users and roles in the snapshot.
    package var authRevision: UInt64? { users?.replacement?.authRevision ?? backup.authRevision }

    /// Nil if the users and roles are the backup's own.
    package var usersTime: Timestamp? { users?.time.map { max($0, backup.time) } }

    mutating func takeUsers(at point: UsersChoice.Point) throws(OperatorError) {
        users = try PastUsers(at: point, from: backup, in: contents, series, spec)
    }

    /// Refuses a revision whose users and roles are not saved, unless a restore has accepted that.
    package func checkUsers() throws(OperatorError) {
        guard point.timeline == backup.timeline else { return }
        try users?.check(against: target?.deltas.last, series, spec)
    }

    /// Turns the backup's snapshot into this one.
    func complete(with replay: Replay, tell: (String) -> Void) async throws(OperatorError) {
        let reached = target?.revision ?? backup.revision
        if target != nil || users?.replacement != nil {
            let (segments, last) = (target?.deltas ?? [], users?.replacement)
            try await replay.apply(segments, to: reached, users: last, series, spec, tell: tell)
        }
        try await replay.apply(legs, after: reached, series, spec, tell: tell)
    }

    /// Fetches the segments that `complete` applies first, and returns their directory.
    func fetchSegments(with replay: Replay, tell: (String) -> Void) throws(OperatorError) -> String
    {
        try replay.fetch(target?.deltas ?? [], users: users?.replacement, series, spec, tell: tell)
    }

    /// The full backup alone.
    var base: PastSnapshot { PastSnapshot(backup, nil, in: contents, series, spec) }

    /// Lists the backup store and resolves `moment` against the listing.
    package init(
        at moment: PointInTime,
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        uid: String?,
        _ known: ClusterDirectory?
    ) throws(OperatorError) {
        let series = try BackupSeries(of: cluster, spec, with: known)
        let uploaded = known?.lastUpload(to: spec)
        let contents = try storing { () throws(StoreError) in try series.contents() }
        try self.init(at: moment, in: contents, series, spec, uid: uid, known, uploaded: uploaded)
    }

    /// A name for use in messages.
    package var name: String {
        isBackup ? "backup \(backup.name)" : "revision \(revision)"
    }

    /// Describes the revision and when it was observed. May read a segment of the delta log.
    package func resolution() -> String {
        let revision = "revision \(point.revision)"
        do throws(OperatorError) {
            let time = try observationTime()
            return "\(revision), observed at \(time)"
        } catch {
            // Reading the data will fail too, and that also marks any damage in the store.
            return "\(revision), whose time cannot be read: \(error.what)"
        }
    }

    /// The time of the last change, or of a later heartbeat that reports nothing beyond it.
    func completeUntil() throws(OperatorError) -> Timestamp {
        let changed = try observationTime()
        guard let last = contents.notes.lastSigns[point.timeline.uid],
            last.timeline == point.timeline, let word = last.word, word.revision == point.revision,
            word.authRevision <= authRevision ?? .max
        else { return changed }
        return max(changed, word.time)
    }

    func observationTime() throws(OperatorError) -> Timestamp {
        if let moment = target?.moment { return moment.before.time }
        if point.revision != revision, let origin = contents.origins[point.timeline] {
            return origin.began
        }
        guard let last = legs.last?.segments.last ?? target?.deltas.last else { return backup.time }
        if last.last == revision { return last.time }
        let ring = try spec.keyRing()
        let delta = try storing { () throws(StoreError) in try series.delta(last, ring) }
        let read = delta.moments.first { $0.revision >= revision }
        return read.map { Timestamp(milliseconds: $0.ended) } ?? last.time
    }

    /// Describes the data for the status of a restore.
    package var source: String {
        let data = target.map { "\($0.name), based on \(backup.name)" } ?? "backup \(backup.name)"
        let notes = [outage?.caveat, caveat, users?.problem].compactMap(\.self).map { " (\($0))" }
            .joined()
        guard point.timeline != backup.timeline else { return data + notes }
        return point.describe(basedOn: data) + notes
    }

    /// Set if only one of two stores could be listed.
    package var outage: BackupSeries.Contents.Outage? { contents.outage }

    /// Fails if a gap in the delta log keeps `latest` from reaching the last saved revision.
    func checkForGap() throws(OperatorError) {
        guard let target, let gap = target.gap else { return }
        throw OperatorError(
            .damaged,
            "a restore of \(series.cluster) would stop at revision \(target.revision): \(gap)",
            at: series.place,
            remedy: "put the segments back, or take a full backup with `\(cliName) backup "
                + "create \(series.cluster.argument)`"
        )
    }

    /// Reads everything that a restore would need, and marks damaged objects in the store.
    package func verify(tell: (String) -> Void) throws(OperatorError) {
        let ring = try spec.keyRing()
        let pace = ProgressLimiter()
        try storing { () throws(StoreError) in
            try series.verify(backup, in: contents, ring) { done in
                let text = pace.text("reading \(backup.name)", done, of: backup.object.size)
                if let text { tell(text) }
            }
        }
        // The target omits a damaged last segment, which has to be read to get marked.
        let segments = target?.gap == nil ? target?.deltas : contents.deltas(after: backup)
        let needed = (segments ?? []) + legs.flatMap(\.segments)
        let reader = series.readingAhead(needed)
        for (index, segment) in needed.enumerated() {
            if let text = pace.text("reading", at: index, of: needed) { tell(text) }
            _ = try storing { () throws(StoreError) in try reader.fetch(segment, ring) }
        }
        try checkForGap()
        guard let users, let problem = users.problem else { return }
        throw OperatorError(users.isDenied ? .store : .damaged, problem, at: series.place)
    }

    /// Writes the keyspace as a snapshot file that etcd's tools can read.
    ///
    /// - Parameters:
    ///   - path: Must not exist, and is removed on failure. The temporary directory `workPath` next
    ///     to it must not exist either.
    ///   - memberBinary: Nil selects the `etcd-member` next to this binary.
    package func write(
        to path: String,
        memberBinary: String? = nil,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        try await write(
            to: path,
            with: isBackup ? nil : try host.snapshots(memberBinary),
            tell: tell
        )
    }

    /// - Parameter tools: May be nil for a snapshot that `isBackup`.
    func write(
        to path: String,
        with tools: (any SnapshotTools)?,
        isDurable: Bool = true,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        let disk = host.disk
        let ring = try spec.keyRing()
        let work = PastSnapshot.workPath(of: path)
        let file = try onDisk { () throws(DiskError) in
            // Leftover files there would be applied as changes of this cluster.
            guard try disk.status(work) == nil else {
                throw DiskError(.alreadyExists, "create", work, reason: "it already exists")
            }
            let size = backup.snapshot.size
            try disk.checkRoom(for: size, to: "fetch \(backup.name) to", Path.parent(of: path))
            return try disk.open(path, .create)
        }
        do throws(OperatorError) {
            defer { file.close() }
            let pace = ProgressLimiter()
            try storing { () throws(StoreError) in
                try series.fetch(backup, ring, to: file) { done in
                    let text = pace.text("reading \(backup.name)", done, of: backup.object.size)
                    if let text { tell(text) }
                }
            }
            if isDurable { try onDisk { () throws(DiskError) in try file.sync() } }
            guard !isBackup, let tools else { return }
            let replay = Replay(path: path, work: work, disk: disk, snapshots: tools)
            try await complete(with: replay, tell: tell)
        } catch {
            // A partial file could be mistaken for a complete one.
            try? disk.remove(path)
            try? disk.removeAll(work)
            throw error
        }
    }

    package static func workPath(of path: String) -> String { path + ".work" }
}

extension TimelineOrigin.Parent {
    /// For a revision of a timeline that has no backup.
    func describe(basedOn source: String) -> String {
        "revision \(revision) of timeline \(timeline), which began with \(source)"
    }
}
