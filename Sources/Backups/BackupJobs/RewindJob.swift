import ClusterAPI
package import Controller
import DiskIO
package import Machine
package import Planning
import StateFiles
import SystemClock

/// Puts the keys of one declared user back, and records the result for the operator.
package struct RewindJob {
    /// The delta log may not have reached a time that is this recent.
    private static let recent = Duration.seconds(120)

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
        do throws(OperatorError) {
            try await rewind(&status)
        } catch {
            let isRecent = order.restore.time.map { wallNow().since($0) < Self.recent } ?? false
            let isFinal = [.notFound, .refused, .usage].contains(error.code) && !isRecent
            // After the backup, some keys may be rewound already.
            if isFinal, status.safetyBackup == nil { status.phase = .failed }
            try note(error.description, &status)
            throw error
        }
    }

    private func rewind(_ status: inout RewindStatus) async throws(OperatorError) {
        guard let record = try cluster.record() else {
            throw OperatorError(.state, "\(cluster.name) has no record")
        }
        var moment = PastSnapshot.Moment(backup: order.restore.backup ?? "latest")
        (moment.wanted.time, moment.wanted.revision) = (order.restore.time, order.restore.revision)
        // Only keys are put back.
        moment.wanted.allowsOldUsers = true
        let spec = record.accepted.spec.backup
        let past = try PastSnapshot(at: moment, of: cluster.name, spec, uid: record.uid, cluster)
        try note("comparing the keys with \(past.name)", &status)
        let keys = try await compare(with: past)
        let backup = try await keys.backUp(memberBinary: memberBinary) { _ in }
        status.safetyBackup = status.safetyBackup ?? backup
        try note("writing the keys of \(past.name)", &status)
        let outcome = try await keys.apply { _ in }
        status.phase = .done
        try note("\(outcome)", &status)
    }

    private func compare(with past: PastSnapshot) async throws(OperatorError) -> PrefixRestore {
        let (folder, disk) = (cluster.backups.rewindPlace.path + "/work", cluster.disk)
        try onDisk { () throws(DiskError) in
            try disk.removeAll(folder)
            try disk.createDirectory(folder)
        }
        // What this leaves, the next rewind removes.
        defer { try? disk.removeAll(folder) }
        let scope = "of user \(order.user) existed"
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

    /// Each user's last attempt, by the user's name.
    func rewinds() throws(OperatorError) -> [String: RewindStatus] {
        try StateFile.load([String: RewindStatus].self, at: rewindsPath, on: disk) ?? [:]
    }
}
