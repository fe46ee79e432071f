import Adapters
import Backup
import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles
import SwiftProtobuf

/// Fetches what a standby lacks: a full backup, or the next delta log segments as one file. It
/// records its result as the fetch of a restore does, and writes nothing to the source's store but
/// the word of a promotion.
package struct StandbyJob: Sendable {
    /// Bytes of changes after which a file ends. They are applied in one transaction.
    private static let batchSize = 32 << 20

    /// How long one of two stores may hang before the standby reads the other.
    private static let storeTimeout = Duration.seconds(10)

    private let restore: RestoreJob
    private let order: StandbyFetchRequest

    package init(_ order: StandbyFetchRequest, using restore: RestoreJob) {
        self.order = order
        self.restore = restore
    }

    private var cluster: ClusterDirectory { restore.cluster }
    private var place: JobDirectory { cluster.restorePlace }
    private var pollPath: String { place.path + "/poll.json" }

    package func run() async throws(OperatorError) {
        let lock = try place.hold("another process is already following the source")
        defer { lock.release() }
        place.tell(StandbyFetchRequest.listing)
        var wanted = ClusterSpec.Restore()
        wanted.id = ClusterRecord.promotionID
        var prepared = PreparedRestore(wanted, tried: order.asked)
        prepared.standby = StandbyUpdate(order)
        let failures = cluster.preparedRestore()?.failures ?? 0
        do throws(OperatorError) {
            try await fetch(&prepared)
            try restore.save(prepared)
        } catch {
            prepared.snapshot = ""
            prepared.standby = StandbyUpdate(order)
            prepared.problem = error.problem
            prepared.lacksSpace = error.lacksSpace
            prepared.failures = failures + 1
            try removeFiles()
            try restore.save(prepared)
            throw error
        }
    }

    /// The operator requests a fetch only when it no longer needs the previous fetch's file.
    private func removeFiles() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            for name in try cluster.disk.list(place.path) where name.hasPrefix("snapshot") {
                try cluster.disk.remove("\(place.path)/\(name)")
            }
            try cluster.disk.removeAll(restore.work)
        }
    }

    private func fetch(_ prepared: inout PreparedRestore) async throws(OperatorError) {
        guard let record = try cluster.record(), let standby = record.accepted.spec.standby,
            let spec = record.accepted.spec.standbySource
        else { throw OperatorError(.notFound, "\(cluster.name) is not a standby") }
        let generation = record.accepted.metadata.generation
        prepared.generation = generation
        try removeFiles()
        let source = standby.source(in: record.namespace)
        var series = try BackupSeries(of: source, spec, timeout: Self.storeTimeout)
        // An unreadable file only costs a full listing.
        let last = try? StateFile.load(StandbyPoll.self, at: pollPath, on: cluster.disk)
        var poll = StandbyPoll(after: last, for: order, in: series, generation: generation)
        let course: StandbySyncPlan
        do throws(OperatorError) {
            course = try self.course(in: series, standby, &poll)
        } catch {
            // Both stores may only be slow to list.
            guard series.secondary != nil, error.code == .store else { throw error }
            series = try BackupSeries(of: source, spec)
            course = try self.course(in: series, standby, &poll)
        }
        // The heartbeats that were read count even if the download fails.
        if course.hasDownload { try StateFile.save(poll, at: pollPath, on: cluster.disk) }
        prepared.past = course.inheritance
        prepared.standby?.warning = course.warning
        var caveats = course.caveats
        if order.isFinal, course.base == nil, course.origin == nil, let point = order.staged,
            let error = cluster.leaveWordOfPromotion(from: point.timeline, record)
        {
            let text = "the source and its other standbys were not told of the promotion: \(error)"
            caveats.append(Caveat(.sourceNotTold, text))
        }
        prepared.standby?.caveats = caveats
        try await fetch(course, series, standby, spec, &poll, &prepared)
        let point = prepared.standby?.point ?? order.staged
        prepared.standby?.source = point.flatMap { poll.sourceState(for: order, at: $0) }
        try StateFile.save(poll, at: pollPath, on: cluster.disk)
    }

    private func fetch(
        _ course: StandbySyncPlan,
        _ series: BackupSeries,
        _ standby: ClusterSpec.Standby,
        _ spec: ClusterSpec.Backup,
        _ poll: inout StandbyPoll,
        _ prepared: inout PreparedRestore
    ) async throws(OperatorError) {
        let name = "restore/snapshot-\(order.asked.milliseconds)"
        let path = "\(cluster.path)/\(name)"
        let store = KeyedSeries(series, spec)
        if let base = course.base {
            var known = BackupSeries.Contents()
            known.users = course.users.map { [$0] } ?? []
            var plan = RestorePlan(ListedBackup(base, in: known, store))
            try plan.takeUsers(at: .end(of: .max))
            try await fetch(plan, to: path, &prepared)
        } else if let origin = course.origin {
            let plan = try StoreSearch(store, uid: nil, known: nil).plan(from: origin)
            try await fetch(plan, to: path, &prepared)
        } else if let point = order.staged, !course.segments.isEmpty || course.users != nil {
            do throws(OperatorError) {
                try fetch(course, after: point, series, spec, to: path, &prepared)
                let end = course.segments.last?.last ?? point.revision
                let isAll = prepared.standby?.point?.revision == end
                prepared.standby?.isComplete = isAll && course.isComplete
            } catch {
                guard let next = course.segments.first else { throw error }
                // A later full backup can bypass a segment that is damaged, or whose key is gone.
                let detour = try list(series, standby, &poll, without: next)
                try StateFile.save(poll, at: pollPath, on: cluster.disk)
                guard let base = detour.base else { throw error }
                let plan = RestorePlan(ListedBackup(base, in: .init(), store))
                try await fetch(plan, to: path, &prepared)
            }
        } else {
            prepared.standby?.isComplete = course.isComplete
            return
        }
        prepared.snapshot = name
        prepared.revision = prepared.standby?.point?.revision ?? 0
    }

    private func course(
        in series: BackupSeries,
        _ standby: ClusterSpec.Standby,
        _ poll: inout StandbyPoll
    ) throws(OperatorError) -> StandbySyncPlan {
        let known = try storing { () throws(StoreError) in
            try poll.readHeartbeats(for: order, in: series)
            return try poll.course(for: order, in: series)
        }
        if let known { return known }
        return try list(series, standby, &poll)
    }

    private func list(
        _ series: BackupSeries,
        _ standby: ClusterSpec.Standby,
        _ poll: inout StandbyPoll,
        without damaged: DeltaObject? = nil
    ) throws(OperatorError) -> StandbySyncPlan {
        let record = try cluster.record()
        let ring = try record?.accepted.spec.standbySource?.keyRing() ?? .none
        let (course, contents) = try storing { () throws(StoreError) in
            try poll.list(
                for: order,
                in: series,
                named: standby.timeline,
                ring: ring,
                reader: record?.uid,
                without: damaged
            )
        }
        try series.checkReadable("latest", in: contents, of: order.staged?.uid)
        if let course { return course }
        let kind = order.staged == nil ? "" : " that continues the standby's data"
        throw OperatorError(
            .notFound,
            "\(series.place) has no backup of \(series.cluster)\(kind)\(contents.outageNote)",
            remedy: "check spec.standby.cluster and the store"
        )
    }

    private func fetch(
        _ plan: RestorePlan,
        to path: String,
        _ prepared: inout PreparedRestore
    ) async throws(OperatorError) {
        guard let backup = plan.backup, let timeline = plan.point?.timeline else {
            fatalError("a standby's plan has a backup")
        }
        prepared.source = plan.source
        let tools = restore.snapshots
        var replay = Replay(path: path, work: restore.work, disk: cluster.disk, snapshots: tools)
        // The file is checked against its checksum when it is loaded.
        replay.isDurable = false
        try await plan.write(with: replay) { place.tell($0) }
        try await restore.checkEngine(canServe: restore.tools.traits(of: path), prepared)
        prepared.standby?.isSnapshot = true
        var point = StandbyPoint(backup)
        point.authRevision = plan.authRevision
        if !plan.isOfBasesTimeline {
            (point.uid, point.incarnation) = (timeline.uid, timeline.incarnation)
            // The restore has changed the auth revision, so the timeline's first backup is loaded
            // too.
            (point.revision, point.authRevision, point.isDetached) = (plan.revision, nil, false)
            point.time = plan.segments.last?.time ?? point.time
        }
        prepared.standby?.point = point
    }

    private func fetch(
        _ course: StandbySyncPlan,
        after staged: StandbyPoint,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        to path: String,
        _ prepared: inout PreparedRestore
    ) throws(OperatorError) {
        let ring = try spec.keyRing()
        var merged = Delta()
        merged.first = staged.revision + 1
        var point = staged
        var size = 0
        if let users = course.users {
            let copy = try storing { () throws(StoreError) in try series.read(users, ring) }
            merged.authRows = copy.authRows
            (point.authRevision, point.hasOldUsers) = (users.authRevision, false)
        }
        let (reader, pace) = (series.readingAhead(course.segments), ProgressLimiter())
        for (index, segment) in course.segments.enumerated() where size < Self.batchSize {
            let delta: Delta
            do throws(OperatorError) {
                delta = try storing { () throws(StoreError) in try reader.delta(segment, ring) }
            } catch {
                // Apply the earlier segments. The next fetch starts at this one, and reports the
                // error.
                if point == staged { throw error }
                break
            }
            if let text = pace.text("fetching", at: index, of: course.segments) { place.tell(text) }
            var events = delta.encodedEvents
            if delta.first <= point.revision {
                let known = point.revision
                events = EventList(events.lazy.filter { $0.kv.modRevision > known })
            }
            merged.encodedEvents.append(contentsOf: events)
            merged.leases += delta.leases
            size += events.byteCount
            (point.revision, point.time) = (segment.last, segment.time)
            if delta.authRevision > point.authRevision ?? .max { point.hasOldUsers = true }
        }
        merged.last = point.revision
        let bytes = try merged.encoded()
        try onDisk { () throws(DiskError) in try cluster.disk.replace(path, with: bytes) }
        prepared.source = "the changes up to revision \(point.revision)"
        prepared.standby?.point = point
    }
}
