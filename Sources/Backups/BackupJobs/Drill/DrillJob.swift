import Adapters
import Backup
import CLinux
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Tests whether a cluster can be restored, and records the result for its status.
///
/// Like `BackupJob`, it runs as a separate process: `etcd-operator backup verify --restore`.
package struct DrillJob: Sendable {
    private let state: StateDirectory
    private let cluster: ClusterDirectory
    private let record: ClusterRecord
    private let drill: RestoreDrill
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Receives progress messages, at most a few per second.
    package init(
        of cluster: ClusterName,
        in state: StateDirectory,
        memberBinary: String?,
        report: @escaping @Sendable (String) -> Void
    ) throws(OperatorError) {
        self.state = state
        self.cluster = state.cluster(cluster)
        record = try self.cluster.bootstrappedRecord()
        drill = try RestoreDrill(
            of: record.accepted.spec,
            record,
            in: state.root,
            memberBinary: memberBinary
        )
        self.report = report
    }

    /// Stops the processes that the drill has started, before this process exits.
    package func abandon() { drill.abandon() }

    private var place: JobDirectory { cluster.backups.drillPlace }
    /// The directory for the drill's temporary files.
    package var folder: String { place.path + "/work" }

    /// Returns the outcome of the last restore. A failure is also recorded for the status.
    ///
    /// - Parameters:
    ///   - moment: Nil to restore the latest point and a random other one.
    ///   - announce: Called before each restore.
    package func run(
        at moment: PointInTime?,
        announce: (RestorePlan) -> Void
    ) async throws(OperatorError) -> RestoreDrill.Outcome {
        let lock = try place.hold("a restore drill of \(cluster.name) is already in progress")
        defer { lock.release() }
        // Run at the lowest priority, even for a manual drill, so that members come first.
        ToolRunner.lower(to: 19)
        // Skip fsync: the drill's files need not survive a crash, and syncing them would delay the
        // members' WAL writes. If this is not permitted, the drill only disturbs them more.
        _ = clinux_skip_syncs()
        var seen = DrillObservation(time: wallNow())
        do throws(OperatorError) {
            // A member left over from an earlier drill may still be using its files.
            try await LocalRuntime.stopOrphans(below: place.path, of: state)
            var last: RestoreDrill.Outcome?
            var outage: BackupSeries.Contents.Outage?
            for plan in try plans(moment) {
                announce(plan)
                seen.source += (seen.source.isEmpty ? "" : " and ") + plan.name
                let outcome = try await run(plan)
                outage = plan.outage
                seen.took = max(seen.took, outcome.took)
                last = outcome
            }
            if let outage { seen.source += " (\(outage.caveat))" }
            // Restoring an older point in time says nothing about the latest.
            if moment?.isLatest ?? true || cluster.backups.drill == nil { try save(seen) }
            guard let last else { fatalError("the restore drill restored nothing") }
            return last
        } catch {
            // A mistyped point in time is not a failure of the backups.
            if moment != nil, error.code == .notFound { throw error }
            seen.problem = error.problem
            seen.hasFoundDamage = error.code == .damaged
            seen.failures = (cluster.backups.drill?.failures ?? 0) + 1
            try save(seen)
            throw error
        }
    }

    private func run(_ plan: RestorePlan) async throws(OperatorError) -> RestoreDrill.Outcome {
        defer { try? cluster.disk.removeAll(folder) }
        try onDisk { () throws(DiskError) in
            try cluster.disk.removeAll(folder)
            try cluster.disk.createDirectory(folder)
        }
        do throws(OperatorError) {
            let log = place.path + "/member.log"
            return try await drill.run(plan, in: folder, log: log) { tell($0) }
        } catch {
            // Mark the damaged objects in the store, so that no restore relies on them.
            if error.code == .damaged { try plan.verify { tell($0) } }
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

    private func plans(
        _ moment: PointInTime?
    ) throws(OperatorError) -> [RestorePlan] {
        tell("listing restore points")
        let spec = record.accepted.spec.backup
        let store = KeyedSeries(try BackupSeries(of: cluster.name, spec), spec)
        let search = try StoreSearch(store, uid: record.uid, known: cluster)
        var plans = [try search.plan(for: moment ?? PointInTime("latest"))]
        if moment == nil, let random = search.contents.randomMoment(of: record.uid) {
            let plan = try search.plan(for: random)
            // Such a point was never promised, and says nothing about the others.
            if (try? plan.checkUsers()) != nil { plans.append(plan) }
        }
        // The random point may be the latest one.
        return plans.count == 2 && plans[0].name == plans[1].name ? [plans[0]] : plans
    }
}

extension BackupSeries.Contents {
    /// A random revision between a backup and the end of the log after it; nil if there is no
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
    /// The directory for restore drills:
    ///
    ///     lock, progress    of the running drill (`JobDirectory`)
    ///     state.json        DrillObservation; may be lost without harm
    ///     member.log        the test member's output
    ///     work/             temporary files
    var drillPlace: JobDirectory { JobDirectory(path: path + "/drill", disk: disk) }

    /// The result of the last drill. Nil if it is unreadable, so that the drill is repeated.
    package var drill: DrillObservation? {
        try? StateFile.load(DrillObservation.self, at: drillPlace.path + "/state.json", on: disk)
    }
}
