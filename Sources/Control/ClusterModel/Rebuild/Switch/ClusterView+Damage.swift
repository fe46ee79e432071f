/// What a trial snapshot of a member's damaged data has shown.
package enum ExaminedDamage: Hashable, Sendable {
    /// The snapshot passed its checks, and ends at this entry.
    case readable(WALEnd)
    /// Like `readable`, but the snapshot lacks damaged records.
    case incomplete(WALEnd)
    case unreadable
    /// The tool failed this often, for reasons that may lie in the data.
    case failed(attempts: Int)

    package var end: WALEnd? {
        switch self {
        case .readable(let end), .incomplete(let end): end
        case .unreadable, .failed: nil
        }
    }

    package var isIncomplete: Bool { if case .incomplete = self { true } else { false } }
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

    /// What the recovery would give up of damaged data, unless a user has approved that.
    package var unapprovedDrop: Recovery.Dropped? {
        guard let recovery = record.activity.recovery, recovery.restore == nil,
            !record.isRecoveryApproved
        else { return nil }
        return recovery.salvaged?.dropped
    }

    /// Where the delta log ends. Damaged data may be older than the last full backup too.
    package var revisionToCompareWithSurvivor: Int64? {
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
            let salvaged = recovery.salvaged,
            salvaged.dropped?.newestRevision ?? salvaged.revision > restore.revision
        else { return }
        dropRestore()
        let why = "the damaged data of \(source.survivor) is newer than \(restore.source)"
        updateRecovery { $0.why = why }
    }
}
