import Adapters
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// A safety backup that has yet to be made from the trash, stored as
/// `backup/safety/<restore>.pending`.
package struct PendingSafetyBackup: Codable {
    var facts: SafetyBackup
    package let sources: DeferredSafetyBackup

    fileprivate static let suffix = ".pending"
}

extension ClusterDirectory {
    private func pendingPath(of restore: String) -> String {
        "\(safetyFolder)/\(restore)\(PendingSafetyBackup.suffix)"
    }

    func savePending(_ pending: PendingSafetyBackup) throws(DiskError) {
        try disk.createDirectory(safetyFolder)
        try disk.replace(pendingPath(of: pending.facts.restore), with: StateFile.encode(pending))
    }

    /// The IDs of the restores with a pending safety backup, sorted.
    package func restoresAwaitingSafetyBackup() throws(OperatorError) -> [String] {
        let names: [String] = try onDisk { () throws(DiskError) in
            try disk.status(safetyFolder) == nil ? [] : try disk.list(safetyFolder)
        }
        let suffix = PendingSafetyBackup.suffix
        return names.filter { $0.hasSuffix(suffix) }.map { String($0.dropLast(suffix.count)) }
            .sorted()
    }

    /// Nil if the snapshot has been made, even if a crash has left the file behind.
    package func pendingSafetyBackup(
        of restore: String
    ) throws(OperatorError) -> PendingSafetyBackup? {
        let isMade: Bool = try onDisk { () throws(DiskError) in
            try disk.status(backups.safetyPath(of: restore)) != nil
        }
        if isMade { return nil }
        return try StateFile.load(PendingSafetyBackup.self, at: pendingPath(of: restore), on: disk)
    }

    /// Moves the snapshot of a member's data to where the next backup finds it.
    ///
    /// - Parameters:
    ///   - snapshot: Its path must be absolute.
    ///   - others: The members whose logs are readable, and not ahead of that member's.
    package func complete(
        _ pending: PendingSafetyBackup,
        with snapshot: Recovery.SourceSnapshot,
        of member: String,
        covering others: [String] = []
    ) throws(OperatorError) {
        var facts = pending.facts
        facts.member = member
        facts.hasHash = snapshot.hasHash
        facts.covers = facts.covers.map { $0 + [member] + others }
        try onDisk { [facts] () throws(DiskError) in try keep(snapshot.snapshot, as: facts) }
    }

    package func removePendingSafetyBackup(of restore: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            guard try disk.status(pendingPath(of: restore)) != nil else { return }
            // An interrupted attempt may have left the snapshot's name unsynced.
            try disk.syncDirectory(safetyFolder)
            try disk.remove(pendingPath(of: restore))
            try disk.syncDirectory(safetyFolder)
        }
    }
}
