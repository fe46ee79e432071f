import Backup
import ClusterAPI
package import Controller
import DiskIO
import EtcdProto
import Machine
package import Planning
import StateFiles
import SwiftProtobuf

/// Fetches what a standby lacks: a full backup, or the next delta log segments as one file. It
/// only reads the source's store, and records its result as the fetch of a restore does.
package struct StandbyJob: Sendable {
    /// Bytes of changes after which a file ends. They are applied in one transaction.
    private static let batchSize = 32 << 20

    private let restore: RestoreJob
    private let order: StandbyOrder

    package init(_ order: StandbyOrder, using restore: RestoreJob) {
        self.order = order
        self.restore = restore
    }

    private var cluster: ClusterDirectory { restore.cluster }
    private var place: WorkPlace { cluster.restorePlace }
    private var surveyPath: String { place.path + "/survey.json" }

    package func run() async throws(OperatorError) {
        let lock = try place.hold("another process is already following the source")
        defer { lock.release() }
        place.tell(StandbyOrder.listing)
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
            prepared.failure = error.description
            prepared.lacksSpace = error.lacksSpace
            prepared.failures = failures + 1
            try removeFiles()
            try restore.save(prepared)
            throw error
        }
    }

    /// The operator orders a fetch only when it has no use for the last one's file.
    private func removeFiles() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            for name in try cluster.disk.list(place.path) where name.hasPrefix("snapshot") {
                try cluster.disk.remove("\(place.path)/\(name)")
            }
        }
    }

    private func fetch(_ prepared: inout PreparedRestore) async throws(OperatorError) {
        guard let record = try cluster.record(), let standby = record.accepted.spec.standby,
            let spec = record.accepted.spec.standbySource
        else { throw OperatorError(.notFound, "\(cluster.name) is not a standby") }
        prepared.generation = record.accepted.metadata.generation
        try removeFiles()
        let series = try BackupSeries(of: standby.source(in: record.namespace), spec)
        let course = if let known = try lookUp(in: series) { known } else { try survey(series) }
        prepared.standby?.warning = course.warning
        let name = "restore/snapshot-\(order.asked.milliseconds)"
        let path = "\(cluster.path)/\(name)"
        if let base = course.base {
            try await fetch(base, series, spec, to: path, &prepared)
        } else if let point = order.staged, let next = course.segments.first {
            do throws(OperatorError) {
                try fetch(course.segments, after: point, series, spec, to: path, &prepared)
            } catch {
                // With read-only credentials, the store cannot be told about the damage.
                guard error.code == .damaged, let base = try survey(series, without: next).base
                else { throw error }
                try await fetch(base, series, spec, to: path, &prepared)
            }
        } else {
            prepared.standby?.isComplete = course.warning == nil
            return
        }
        prepared.snapshot = name
        prepared.revision = prepared.standby?.point?.revision ?? 0
    }

    /// Nil if the last survey does not help.
    private func lookUp(in series: BackupSeries) throws(OperatorError) -> StandbyCourse? {
        // One that cannot be read is made again.
        guard var known = try? StateFile.load(StandbySurvey.self, at: surveyPath, on: cluster.disk)
        else { return nil }
        let next = try storing { () throws(StoreError) in try known.segments(for: order, in: series)
        }
        guard let next else { return nil }
        if !next.isEmpty { try StateFile.save(known, at: surveyPath, on: cluster.disk) }
        return StandbyCourse(segments: next, warning: known.warning)
    }

    private func survey(
        _ series: BackupSeries,
        without damaged: DeltaObject? = nil
    ) throws(OperatorError) -> StandbyCourse {
        // Before the listing, so that a backup in between causes another survey.
        let names: [String] = try storing { () throws(StoreError) in
            guard let point = order.staged else { return [] }
            return try StandbySurvey.fullBackups(after: point, in: series)
        }
        var contents = try storing { () throws(StoreError) in try series.contents() }
        contents.deltas.removeAll { $0 == damaged }
        try series.checkReadable("latest", in: contents, of: order.staged?.uid)
        guard let course = StandbyCourse(from: order.staged, in: contents) else {
            let kind = order.staged == nil ? "" : " that continues the standby's data"
            throw OperatorError(
                .notFound,
                "\(series.store.place) has no backup of \(series.cluster)\(kind)",
                remedy: "check spec.standby.cluster and the store"
            )
        }
        try onDisk { () throws(DiskError) in try cluster.disk.removeAll(surveyPath) }
        if let point = order.staged, course.base == nil {
            let log = contents.deltas.filter { $0.lineage == point.lineage }
            let survey = StandbySurvey(
                time: order.asked,
                backup: point.backup,
                fullBackups: names,
                segmentCount: contents.deltas.count,
                logEnd: log.map(\.last).max(),
                requiresEncryption: series.hasKey
                    && contents.backups.contains { $0.lineage == point.lineage && $0.keyID != nil },
                warning: course.warning
            )
            try StateFile.save(survey, at: surveyPath, on: cluster.disk)
        }
        return course
    }

    private func fetch(
        _ backup: Backup,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        to path: String,
        _ prepared: inout PreparedRestore
    ) async throws(OperatorError) {
        prepared.source = "backup \(backup.name)"
        let ring = try spec.keyRing()
        let file = try onDisk { () throws(DiskError) in
            try cluster.disk.checkRoom(
                for: backup.snapshot.size,
                to: "fetch a backup to",
                place.path
            )
            return try cluster.disk.open(path, .create)
        }
        defer { file.close() }
        let pace = Pace()
        // Not synced: the file is checked against its checksum when it is loaded.
        try storing { () throws(StoreError) in
            try series.fetch(backup, ring, to: file) { done in
                let text = pace.text("fetching \(backup.name)", done, of: backup.object.size)
                if let text { place.tell(text) }
            }
        }
        try await restore.checkEngine(canServe: path, prepared)
        prepared.standby?.isSnapshot = true
        prepared.standby?.point = StandbyPoint(backup)
    }

    private func fetch(
        _ segments: [DeltaObject],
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
        for segment in segments where size < Self.batchSize {
            let delta: Delta
            do throws(OperatorError) {
                delta = try storing { () throws(StoreError) in try series.delta(segment, ring) }
            } catch {
                // What came before is worth applying. The next fetch starts here, and reports it.
                if point == staged { throw error }
                break
            }
            place.tell("fetching the delta log up to revision \(segment.last)")
            let events = delta.events.filter { $0.kv.modRevision > point.revision }
            merged.events += events
            merged.leases += delta.leases
            size += events.reduce(0) { $0 + $1.kv.key.count + $1.kv.value.count + 64 }
            (point.revision, point.time) = (segment.last, segment.time)
            if delta.authRevision > point.authRevision ?? .max { point.hasOldUsers = true }
        }
        merged.last = point.revision
        let bytes: [UInt8]
        do {
            bytes = try merged.serializedBytes()
        } catch {
            throw OperatorError(.process, "cannot encode the source's changes: \(error)")
        }
        try onDisk { () throws(DiskError) in try cluster.disk.replace(path, with: bytes) }
        prepared.source = "the changes up to revision \(point.revision)"
        prepared.standby?.point = point
        let isComplete = point.revision == segments.last?.last && prepared.standby?.warning == nil
        prepared.standby?.isComplete = isComplete
    }
}
