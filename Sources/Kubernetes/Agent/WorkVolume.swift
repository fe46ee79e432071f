import Adapters
import AgentProtocol
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles

/// A work Pod's volume, laid out as a state directory with one cluster and no member.
struct WorkVolume: Sendable {
    let directory: ClusterDirectory

    private var disk: any Disk { directory.disk }
    var snapshots: AgentVolume { AgentVolume(directory: directory, member: "") }
    private var safetyFolder: String { directory.backups.path + "/safety" }

    /// Nil if there is none. A damaged record counts as none, since the operator sends it again.
    var record: ClusterRecord? { try? directory.record() }

    /// Saves a record as the jobs must read it.
    func save(_ record: ClusterRecord, spec: ClusterSpec) throws(OperatorError) {
        var local = record
        local.accepted.spec = spec
        // The member configurations are removed below, so only the engine can tell a restore that
        // authentication would be dropped.
        if record.hasEmbeddedMembers, !spec.isEmbedded {
            local.accepted.spec.engine = ClusterSpec().engine
        } else if !spec.isEmbedded, case .etcd(let version, _, _?) = record.applied.spec.engine {
            // A drill runs this binary, and a restore asks it for its version.
            let path = EtcdBinary.installedPath
            local.accepted.spec.engine = .etcd(version: version, binary: path, image: nil)
        }
        // A member configuration names an image, which a job would mistake for a pinned binary.
        for index in local.members.indices {
            local.members[index].launch = nil
            local.members[index].next = nil
            local.members[index].lastGood = nil
        }
        if local != self.record { try directory.save(local) }
    }

    /// Saves the status and the backup requests, for the CLI commands that a user runs in the Pod.
    func save(_ status: ClusterStatus?, requests: [EtcdBackup]) throws(OperatorError) {
        if let status, status != (try? directory.status()) { try directory.save(status) }
        try directory.save(requests: requests)
    }

    /// Adds the jobs' recorded results to `report`.
    func describe(_ spec: ClusterSpec.Backup, spread: ScheduleSpread, in report: inout WorkReport)
        throws(OperatorError)
    {
        // A fetch records its result before it releases its lock.
        report.fetchProgress = directory.restorePlace.underWay()
        report.prepared = directory.preparedRestore()
        if let name = report.prepared?.snapshot, !name.isEmpty {
            let path = "\(directory.path)/\(name)"
            report.preparedBytes = try onDisk { () throws(DiskError) in try disk.status(path)?.size
            }
        }
        report.backups = directory.observedBackups(spec, spread: spread, on: .kubernetes)
        report.lastBackup = directory.backups.last
        report.pruneWarning = directory.backups.pruneWarning
        report.lastDrill = directory.backups.drill
        report.unstoredSafetyBackups = try unstoredSafetyBackups()
    }

    /// The planner's conditions for starting the delta log, as far as this volume shows them. A log
    /// that has never run is left to the planner.
    func canResumeDeltaLog() -> Bool {
        guard let record, record.permits(.backups), !record.isMeantToStop else { return false }
        let spec = record.accepted.spec
        guard spec.backup.continuous.isEnabled,
            let seen = directory.observedBackups(spec.backup), let log = seen.log
        else { return false }
        guard !seen.isFollowed, seen.logLoss == nil, log.isAstray != true else { return false }
        let needsFullBackup = log.needsFull != nil && log.need != seen.answered
        return log.incarnation == record.incarnation && !needsFullBackup
    }

    // MARK: - Snapshots

    /// Throws unless a fetch has stored a snapshot with this name.
    func fetchedPath(_ name: String) throws(OperatorError) -> String {
        let parts = name.split(separator: "/")
        guard parts.count == 2, parts[0] == "restore", parts[1].hasPrefix("snapshot") else {
            throw OperatorError(.refused, "cannot read \(name): not a fetched snapshot")
        }
        let path = "\(directory.path)/\(name)"
        guard try exists(path) else {
            throw OperatorError(.notFound, "the work volume lacks the fetched snapshot \(name)")
        }
        return path
    }

    func keepSafetyBackup(of record: ClusterRecord, sha256: String) throws(OperatorError) {
        guard let recovery = record.activity.recovery, let restore = recovery.restore,
            recovery.source != nil, recovery.salvaged != nil
        else {
            throw OperatorError(.refused, "cannot keep a safety backup: no restore has made one")
        }
        let path = snapshots.receivedPath
        guard try exists(path) else {
            guard try unstoredSafetyBackups().contains(restore.id) else {
                let what = "the work volume has not received the safety backup of \(restore.id)"
                throw OperatorError(.notFound, what)
            }
            // An earlier attempt may have crashed after moving the file and before this fsync.
            return try onDisk { () throws(DiskError) in try disk.syncDirectory(safetyFolder) }
        }
        guard try snapshots.sha256(of: path) == sha256 else {
            throw OperatorError(.state, "the safety backup changed on its way to the work volume")
        }
        try onDisk { () throws(DiskError) in
            let file = try disk.open(path, .write)
            defer { file.close() }
            try file.sync()
        }
        var received = record
        received.updateRecovery { $0.salvaged?.snapshot = AgentVolume.receivedSnapshot }
        try directory.keepSafetyBackup(of: received)
    }

    private func unstoredSafetyBackups() throws(OperatorError) -> [String] {
        guard try exists(safetyFolder) else { return [] }
        let names = try onDisk { () throws(DiskError) in try disk.list(safetyFolder) }
        let ids: [String] = names.filter { $0.hasSuffix(".db") }.map { String($0.dropLast(3)) }
        return ids.filter { names.contains($0 + ".json") }.sorted()
    }

    private func exists(_ path: String) throws(OperatorError) -> Bool {
        try onDisk { () throws(DiskError) in try disk.status(path) } != nil
    }
}
