import Adapters
import Backup
import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// Restores the keys of one declared user to an earlier point in time, and records the result for
/// the operator.
package struct RewindJob {
    /// The delta log may lag by this much beyond its flush interval.
    private static let recent = Duration.seconds(120)

    private let cluster: ClusterDirectory
    private let order: RewindJobRequest
    private let memberBinary: String?

    package init(of cluster: ClusterDirectory, _ order: RewindJobRequest, memberBinary: String?) {
        self.cluster = cluster
        self.order = order
        self.memberBinary = memberBinary
    }

    /// Does nothing if this rewind has already finished. An interrupted rewind starts over.
    package func run() async throws(OperatorError) {
        let lock = try cluster.backups.rewindPlace.hold("another rewind is running")
        defer { lock.release() }
        var status = RewindStatus(id: order.restore.id, .pending, "")
        if let earlier = try cluster.backups.rewinds()[order.user], earlier.id == status.id {
            guard earlier.phase == .pending else { return }
            status.safetyBackup = earlier.safetyBackup
        }
        try cluster.backups.save(rewindSource: order)
        guard let record = try cluster.record() else {
            throw OperatorError(.state, "\(cluster.name) has no record")
        }
        let spec = record.accepted.spec.backup
        // Before the store is listed, because uploads continue meanwhile.
        let uploaded = cluster.lastUpload(to: spec)
        // A point is permanently missing only if every store says so.
        var mayBeInStore = true
        do throws(OperatorError) {
            let series = try BackupSeries(of: cluster.name, spec, with: cluster)
            let contents = try storing { () throws(StoreError) in try series.contents() }
            mayBeInStore = contents.lacksStore(of: record.uid)
            let store = KeyedSeries(series, spec)
            let past = try StoreSearch(
                store,
                contents,
                uid: record.uid,
                known: cluster,
                uploaded: uploaded
            ).plan(for: point)
            // The store may become unreachable during the download.
            mayBeInStore = true
            try await rewind(to: past, &status)
        } catch {
            var isFinal = [.refused, .usage].contains(error.code)
            var message = error.description
            if await isInFuture(record, uploaded) {
                // Waiting for it would undo some writes long after the request.
                (isFinal, message) = (true, "the point is in the future: \(message)")
            } else if error.code == .notFound {
                isFinal = !mayBeInStore && !mayYetBeLogged(spec, uploaded)
            }
            // After the backup, some keys may be rewound already.
            if isFinal, status.safetyBackup == nil { status.phase = .failed }
            try note(message, &status)
            throw error
        }
    }

    private var point: PointInTime {
        var point = PointInTime(backup: order.restore.backup ?? "latest")
        (point.wanted.time, point.wanted.revision) = (order.restore.time, order.restore.revision)
        // A rewind restores only keys, not users.
        point.wanted.allowsOldUsers = true
        return point
    }

    private func isInFuture(_ record: ClusterRecord, _ uploaded: StoredChange?) async -> Bool {
        guard let revision = order.restore.revision, revision > uploaded?.revision ?? 0 else {
            return order.restore.isAhead(of: host.clocks.wallNow())
        }
        // If no member responds, the next attempt decides.
        return await cluster.currentRevision(record).map { revision > $0 } ?? false
    }

    private func mayYetBeLogged(_ spec: ClusterSpec.Backup, _ uploaded: StoredChange?) -> Bool {
        guard spec.continuous.isEnabled else { return false }
        if let time = order.restore.time {
            return host.clocks.wallNow().since(time) < Self.recent + spec.continuous.flushInterval
        }
        guard let revision = order.restore.revision else { return false }
        return revision > uploaded?.revision ?? 0
    }

    private func rewind(
        to past: RestorePlan,
        _ status: inout RewindStatus
    ) async throws(OperatorError) {
        try note("comparing the keys with \(past.name)", &status)
        let keys = try await compare(with: past)
        // With a backup for each attempt, retention would soon expire the older ones.
        if status.safetyBackup == nil {
            status.safetyBackup = try await keys.backUp(memberBinary: memberBinary) { _ in }
        }
        try note("writing the keys of \(past.name)", &status)
        let outcome = try await keys.apply { _ in }
        let leases = try await keys.handleLeases(
            order.restore.revokesLeases == true ? .revoke : .keep
        )
        status.phase = .done
        try note(leases.map { "\(outcome); \($0)" } ?? "\(outcome)", &status)
    }

    private func compare(with past: RestorePlan) async throws(OperatorError) -> PrefixRestore {
        let (folder, disk) = (cluster.backups.rewindPlace.path + "/work", cluster.disk)
        try onDisk { () throws(DiskError) in
            try disk.removeAll(folder)
            try disk.createDirectory(folder)
        }
        // If this fails, the next rewind removes the directory.
        defer { try? disk.removeAll(folder) }
        let scope = "of user \(order.user) existed"
        return try await PrefixRestore(
            of: cluster,
            to: .past(past),
            spans: order.spans,
            guarded: order.isUndo == true ? [] : [(scope, order.spans)],
            in: folder
        ) { _ in }
    }

    private func note(_ message: String, _ status: inout RewindStatus) throws(OperatorError) {
        status.message = message
        var all = try cluster.backups.rewinds()
        all[order.user] = status
        try onDisk { () throws(DiskError) in
            try cluster.disk.replace(cluster.backups.rewindsPath, with: StateFile.encode(all))
        }
    }
}

extension BackupSeries.Contents {
    /// Whether a store is unreachable or has no trace of the cluster, as when its disk is not
    /// mounted.
    fileprivate func lacksStore(of uid: String) -> Bool {
        let stores: [BackupSeries.Contents] = listings.compactMap { try? $0.get() } + [self]
        return outage != nil
            || stores.contains { listed in !listed.epochs.keys.contains { $0.hasPrefix("\(uid)-") }
            }
    }
}

extension BackupDirectory {
    fileprivate var rewindPlace: JobDirectory { JobDirectory(path: path + "/rewind", disk: disk) }
    fileprivate var rewindsPath: String { path + "/rewind/results.json" }

    private var rewindSourcesPath: String { path + "/rewind/sources.json" }

    /// The last request of each user. The next attempt replaces a file that cannot be read.
    private func rewindSources() -> [String: ClusterSpec.Restore] {
        (try? StateFile.load([String: ClusterSpec.Restore].self, at: rewindSourcesPath, on: disk))
            ?? [:]
    }

    fileprivate func save(rewindSource order: RewindJobRequest) throws(OperatorError) {
        var all = rewindSources()
        all[order.user] = order.restore
        try StateFile.save(all, at: rewindSourcesPath, on: disk)
    }

    /// The backups that retention must keep for unfinished rewinds: their sources and their safety
    /// backups.
    func pendingRewinds() -> [ClusterSpec.Restore] {
        let results = (try? rewinds()) ?? [:]
        var kept: [ClusterSpec.Restore] = []
        for (user, wanted) in rewindSources().sorted(by: { $0.key < $1.key }) {
            let attempt = results[user].flatMap { $0.id == wanted.id ? $0 : nil }
            guard attempt?.phase ?? .pending == .pending else { continue }
            var undo = ClusterSpec.Restore()
            undo.backup = attempt?.safetyBackup
            kept += undo.backup == nil ? [wanted] : [wanted, undo]
        }
        return kept
    }

    /// Each user's last attempt, by the user's name.
    func rewinds() throws(OperatorError) -> [String: RewindStatus] {
        try StateFile.load([String: RewindStatus].self, at: rewindsPath, on: disk) ?? [:]
    }
}
