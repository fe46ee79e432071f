import ClusterAPI
package import Controller
import DiskIO
package import Machine
package import Planning
import StateFiles

/// Puts the keys of one declared user back, and records the result for the operator.
package struct RewindJob {
    /// The delta log may lag by this much beyond its flush interval.
    private static let recent = Duration.seconds(120)
    /// How far the clock of the user's machine may be ahead.
    private static let skew = Duration.seconds(5)

    private let cluster: ClusterDirectory
    private let order: RewindOrder
    private let memberBinary: String?

    package init(of cluster: ClusterDirectory, _ order: RewindOrder, memberBinary: String?) {
        self.cluster = cluster
        self.order = order
        self.memberBinary = memberBinary
    }

    /// Does nothing if this rewind has ended before. One that was interrupted starts over.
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
        // Before the store is listed, because uploads continue meanwhile.
        let uploaded = cluster.lastUpload(to: record.accepted.spec.backup)?.revision
        do throws(OperatorError) {
            try await rewind(record, &status)
        } catch {
            var isFinal = [.notFound, .refused, .usage].contains(error.code)
            if error.code == .notFound, await isAheadOfLog(record, uploaded: uploaded) {
                isFinal = false
            }
            // After the backup, some keys may be rewound already.
            if isFinal, status.safetyBackup == nil { status.phase = .failed }
            try note(error.description, &status)
            throw error
        }
    }

    /// Whether the point has passed, and the delta log may yet save it. A point in the future must
    /// fail: waiting for it would undo some writes long after the request.
    private func isAheadOfLog(_ record: ClusterRecord, uploaded: Int64?) async -> Bool {
        let log = record.accepted.spec.backup.continuous
        guard log.isEnabled else { return false }
        if let time = order.restore.time {
            let age = host.clocks.wallNow().since(time)
            return age + Self.skew > .zero && age < Self.recent + log.flushInterval
        }
        guard let revision = order.restore.revision, revision > uploaded ?? 0 else { return false }
        let members = host.members(cluster)
        let looks = await members.look(at: record.voters.map(\.clientURL))
        await members.close()
        // If no member responds, the next attempt decides.
        return looks.compactMap(\.probe.revision).max().map { revision <= $0 } ?? true
    }

    private func rewind(
        _ record: ClusterRecord,
        _ status: inout RewindStatus
    ) async throws(OperatorError) {
        var moment = PointInTime(backup: order.restore.backup ?? "latest")
        (moment.wanted.time, moment.wanted.revision) = (order.restore.time, order.restore.revision)
        // Only keys are put back.
        moment.wanted.allowsOldUsers = true
        let spec = record.accepted.spec.backup
        let past = try PastSnapshot(at: moment, of: cluster.name, spec, uid: record.uid, cluster)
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

    private func compare(with past: PastSnapshot) async throws(OperatorError) -> PrefixRestore {
        let (folder, disk) = (cluster.backups.rewindPlace.path + "/work", cluster.disk)
        try onDisk { () throws(DiskError) in
            try disk.removeAll(folder)
            try disk.createDirectory(folder)
        }
        // What this leaves, the next rewind removes.
        defer { try? disk.removeAll(folder) }
        let scope = order.isUndo == true ? nil : "of user \(order.user) existed"
        return try await PrefixRestore(
            of: cluster,
            to: past,
            spans: order.spans,
            scope: scope,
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

extension BackupDirectory {
    fileprivate var rewindPlace: WorkPlace { WorkPlace(path: path + "/rewind", disk: disk) }
    fileprivate var rewindsPath: String { path + "/rewind/results.json" }

    private var rewindSourcesPath: String { path + "/rewind/sources.json" }

    /// The last request of each user. The next attempt replaces a file that cannot be read.
    private func rewindSources() -> [String: ClusterSpec.Restore] {
        (try? StateFile.load([String: ClusterSpec.Restore].self, at: rewindSourcesPath, on: disk))
            ?? [:]
    }

    fileprivate func save(rewindSource order: RewindOrder) throws(OperatorError) {
        var all = rewindSources()
        all[order.user] = order.restore
        try StateFile.save(all, at: rewindSourcesPath, on: disk)
    }

    /// What retention must keep for the rewinds that have begun and not ended: their sources, and
    /// their safety backups.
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
