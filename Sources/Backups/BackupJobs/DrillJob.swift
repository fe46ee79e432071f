import Backup
import CLinux
package import ClusterAPI
package import Controller
import DiskIO
package import Machine
package import Planning
import StateFiles
import SystemClock

/// Finds out whether a cluster could go back, and has its status say so.
///
/// It is a program of its own, as `BackupJob` is: `etcd-operator backup verify --restore`.
package struct DrillJob: Sendable {
    private let state: StateDirectory
    private let cluster: ClusterDirectory
    private let record: ClusterRecord
    private let drill: RestoreDrill
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Told what is being done, a few times a second at most.
    package init(
        of cluster: ClusterName,
        in state: StateDirectory,
        memberBinary: String?,
        report: @escaping @Sendable (String) -> Void
    ) throws(OperatorError) {
        self.state = state
        self.cluster = state.cluster(cluster)
        guard let record = try self.cluster.record(), record.phase == .bootstrapped else {
            throw OperatorError(.notFound, "\(cluster) is not bootstrapped yet")
        }
        self.record = record
        drill = try RestoreDrill(
            of: record.accepted.spec.engine,
            record,
            in: state.root,
            memberBinary: memberBinary
        )
        self.report = report
    }

    /// Ends what it has started, for a process that ends itself.
    package func abandon() { drill.abandon() }

    private var place: WorkPlace { cluster.backups.drillPlace }
    /// Where all is that it makes.
    package var folder: String { place.path + "/work" }

    /// Returns what was restored last; what went wrong is remembered for the status as well.
    ///
    /// - Parameter moment: Nil: the newest, and any other that can be gone back to.
    package func run(
        at moment: PointInTime?
    ) async throws(OperatorError) -> RestoreDrill.Outcome {
        try checkOwner(of: cluster.path, on: cluster.disk)
        let lock = try place.hold("a restore drill of \(cluster.name) is already in progress")
        defer { lock.release() }
        // Members come first, whoever has asked for this.
        ToolRunner.lower(to: 19)
        // Nobody needs after a crash what is written here, and members' logs would wait for a disk
        // that is busy with it. Where this is not allowed it only costs them more.
        _ = clinux_skip_syncs()
        var seen = DrillObservation(time: wallNow())
        do throws(OperatorError) {
            // A member that another drill has left still uses its files.
            try await LocalRuntime.stopOrphans(below: place.path, of: state)
            var last: RestoreDrill.Outcome?
            var outage: BackupSeries.Contents.Outage?
            for past in try pasts(moment) {
                seen.source += (seen.source.isEmpty ? "" : " and ") + past.name
                let outcome = try await run(past)
                outage = past.outage
                seen.took = max(seen.took, outcome.took)
                last = outcome
            }
            if let outage { seen.source += " (\(outage.caveat))" }
            // That another moment can be had back says nothing about the newest.
            if moment?.isLatest ?? true || cluster.backups.drill == nil { try save(seen) }
            guard let last else { fatalError("the restore drill restored nothing") }
            return last
        } catch {
            // A moment that somebody has mistyped says nothing about those that there are.
            if moment != nil, error.code == .notFound { throw error }
            seen.failure = error.description
            seen.hasFoundDamage = error.code == .damaged
            seen.failures = (cluster.backups.drill?.failures ?? 0) + 1
            try save(seen)
            throw error
        }
    }

    private func run(_ past: PastSnapshot) async throws(OperatorError) -> RestoreDrill.Outcome {
        defer { try? cluster.disk.removeAll(folder) }
        try onDisk { () throws(DiskError) in
            try cluster.disk.removeAll(folder)
            try cluster.disk.createDirectory(folder)
        }
        do throws(OperatorError) {
            let log = place.path + "/member.log"
            return try await drill.run(past, in: folder, log: log) { tell($0) }
        } catch {
            // The store remembers what is damaged, so that nobody counts on it.
            if error.code == .damaged { try past.verify { tell($0) } }
            throw error
        }
    }

    private func tell(_ what: String) {
        place.tell(what)
        report(what)
    }

    private func save(_ seen: DrillObservation) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try cluster.disk.replace(place.path + "/state.json", with: StateFile.encode(seen))
        }
    }

    private func pasts(
        _ moment: PointInTime?
    ) throws(OperatorError) -> [PastSnapshot] {
        tell("listing restore points")
        let spec = record.accepted.spec.backup
        let series = try BackupSeries(of: cluster.name, spec)
        let uploaded = cluster.lastUpload(to: spec)
        let contents = try storing { () throws(StoreError) in try series.contents() }
        let moments =
            moment.map { [$0] } ?? [PointInTime("latest")]
            + [contents.randomMoment(of: record.uid)].compactMap(\.self)
        let pasts = try moments.map { moment throws(OperatorError) in
            try PastSnapshot(
                at: moment,
                in: contents,
                series,
                spec,
                uid: record.uid,
                cluster,
                uploaded: uploaded
            )
        }
        // There may be nothing but the newest.
        return pasts.count == 2 && pasts[0].name == pasts[1].name ? [pasts[0]] : pasts
    }
}

extension BackupSeries.Contents {
    /// Any revision between a backup and the end of what was saved after it; nil where there is no
    /// backup.
    fileprivate func randomMoment(of uid: String) -> PointInTime? {
        guard let base = kept.filter({ $0.uid == uid }).randomElement() else { return nil }
        var moment = PointInTime(base.name)
        let last = replayEnd(from: base)
        if last > base.revision { moment.wanted.revision = .random(in: base.revision...last) }
        return moment
    }
}

extension BackupDirectory {
    /// Where backups are restored only to see whether they can be:
    ///
    ///     lock, progress    of whoever does it (`WorkPlace`)
    ///     state.json        DrillObservation; may be lost without harm
    ///     member.log        what the member had to say
    ///     work/             all that it takes
    var drillPlace: WorkPlace { WorkPlace(path: path + "/drill", disk: disk) }

    /// The last one. What cannot be read is done again.
    package var drill: DrillObservation? {
        (try? StateFile.load(DrillObservation.self, at: drillPlace.path + "/state.json", on: disk))
            ?? nil
    }
}
