import Backup
import ClusterAPI
import ClusterModel

/// Which saved data does not match the spec's encryption keys.
struct KeyCheck {
    private let missing: Set<String>
    /// The backups that need those keys.
    private let unreadable: [Backup]
    /// The last revision of the delta log that needs each of them.
    private let logged: [String: Int64]
    /// The last revision of the current timeline that needs one of them; 0 if none does.
    let lastUnreadable: Int64
    /// The backups without encryption, if the spec asks for it.
    private let plain: [Backup]

    /// - Parameter current: The backups of the current timeline.
    init(
        _ memory: CachedBackupState,
        of current: [Backup],
        _ log: LogObservation?,
        hasKeyFile: Bool
    ) {
        let used = log?.incarnation == current.last?.incarnation ? log?.keys ?? [:] : [:]
        let all = memory.backups.compactMap(\.keyID) + used.keys
        let missing = Set(hasKeyFile ? memory.missingKeys ?? [] : all)
        func needsMissingKey(_ backup: Backup) -> Bool {
            backup.keyID.map(missing.contains) == true
        }
        self.missing = missing
        unreadable = memory.backups.filter(needsMissingKey)
        logged = used.filter { missing.contains($0.key) }
        let revisions = current.filter(needsMissingKey).map(\.revision) + logged.values
        lastUnreadable = revisions.max() ?? 0
        plain = hasKeyFile ? memory.backups.filter { $0.keyID == nil } : []
    }

    func canRead(_ backup: Backup) -> Bool { backup.keyID.map(missing.contains) != true }

    /// The ID of a missing key that this backup or the delta log after it needs.
    func missingKey(for backup: Backup) -> String? {
        canRead(backup) ? logged.filter { $0.value > backup.revision }.keys.min() : backup.keyID
    }

    var unencrypted: String? {
        guard let newest = plain.last else { return nil }
        let others = plain.count > 1 ? " and \(plain.count - 1) older" : ""
        return "the store still has unencrypted backups, with any delta log after them: "
            + "\(newest.name)\(others)"
    }

    var warning: String? {
        guard let newest = unreadable.last else { return nil }
        let others = unreadable.count > 1 ? " and \(unreadable.count - 1) older" : ""
        let keys = Set(unreadable.compactMap(\.keyID)).sorted().joined(separator: ", ")
        return "backup \(newest.name)\(others) cannot be restored without encryption key \(keys), "
            + "which spec.backup lacks; put the key back, or delete those backups"
    }
}
