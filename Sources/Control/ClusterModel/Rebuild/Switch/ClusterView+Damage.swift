/// What a trial snapshot of a member's damaged data has shown.
package enum ExaminedDamage: Hashable, Sendable {
    /// The snapshot passed its checks, and ends at this entry.
    case readable(WALEnd)
    case unreadable
    /// The tool failed this often, for reasons that may lie in the data.
    case failed(attempts: Int)

    package var end: WALEnd? { if case .readable(let end) = self { end } else { nil } }
}

extension DirectoryState {
    package var isDamaged: Bool { if case .damaged = self { true } else { false } }
}

extension MemberObservation {
    /// The end of an intact WAL, or of what can be read of damaged data.
    package var lastReadableEntry: WALEnd? { walEnd ?? examinedDamage?.end }
}

extension ClusterView {
    /// The stopped voters whose data is still in place, but corrupt.
    package var damagedVoters: [MemberView] {
        presumedVoters.filter { $0.hasLostData && $0.directory.isDamaged }
    }

    /// Several voters are damaged and none is left. Disks rarely fail together, so the cause may be
    /// the memory, the kernel or a library. That would spoil a rebuilt cluster too.
    package var suspectsMachine: Bool {
        !record.isRecoveryApproved && hasLostAllData && damagedVoters.count > 1
    }

    /// Where the delta log ends. Damaged data may be older than the last full backup too.
    var revisionToCompareWithSurvivor: Int64? {
        let logged: Int64? = seen.backups?.logEnd(of: record.incarnation)
        guard record.activity.recovery?.source?.isDamaged == true, let last = seen.backups?.last,
            last.incarnation == record.incarnation
        else { return logged }
        return max(logged ?? 0, last.revision)
    }
}

extension ClusterRecord {
    /// Continues an automatic restore with a damaged member's snapshot, if that is newer than the
    /// backup. Otherwise the snapshot becomes the safety backup.
    mutating func dropRestoreOlderThanDamagedData() {
        guard let recovery = activity.recovery, let source = recovery.source,
            source.isDamaged == true, member(source.survivor)?.departure?.isSuspect != true,
            let restore = recovery.restore, restore.origin == .dataLoss,
            let salvaged = recovery.salvaged, salvaged.revision > restore.revision
        else { return }
        dropRestore()
        let why = "the damaged data of \(source.survivor) is newer than \(restore.source)"
        updateRecovery { $0.why = why }
    }
}
