import ClusterAPI
import ClusterModel

/// Damaged data is still in place, so a recovery or an automatic restore first reads what it can.
extension ClusterView {
    /// The damaged voters that may yet be a source.
    var salvageableVoters: [MemberView] {
        damagedVoters.filter { member in
            switch member.observed.examinedDamage {
            case nil, .readable?, .incomplete?: true
            case .unreadable?: false
            case .failed(let attempts)?: attempts < Self.maxSalvageAttempts
            }
        }
    }

    /// The damaged voters that the recovery must compare with its other sources. A requested
    /// restore replaces the data anyway.
    var damagedSources: [MemberView] {
        guard let recovery = record.activity.recovery, recovery.phase == .stopping else {
            return []
        }
        if let restore = recovery.restore, restore.origin != .dataLoss { return [] }
        return salvageableVoters
    }

    /// A user has approved a recovery without any intact voter, and there is data to try.
    var mayRecoverFromDamage: Bool { record.isRecoveryApproved && !salvageableVoters.isEmpty }

    /// The newest data lacks damaged records, and any backup lacks newer ones. A person must
    /// choose.
    func askAbout(_ dropped: Recovery.Dropped, in recovery: Recovery, _ findings: inout Findings)
        -> Proposal
    {
        var why =
            "\(recovery.source?.survivor ?? "a member") has the newest data, up to revision "
            + "\(dropped.newestRevision), but has lost \(dropped.what)"
        if let saved = revisionToCompareWithSurvivor {
            why += ". The backups, which `restore` would use, end at revision \(saved)"
        }
        let remedy = Remedy.acceptDamage(clusterID: record.clusterID)
        return findings.refuse(.everythingLost, why, advising: remedy, seen)
    }

    /// No voter is left, and no backup is restored automatically. Nil unless damaged data may help.
    func handleDamagedData(_ what: String, _ findings: inout Findings) -> Proposal? {
        let names = salvageableVoters.names
        if mayRecoverFromDamage {
            let why = "\(what), but the damaged data of \(names) is in place"
            return .act(.beginRecovery, because: why)
        }
        let remedy = Remedy.acceptDamage(clusterID: record.clusterID)
        if suspectsMachine {
            let why =
                "\(damagedVoters.names) have all reported damaged data, and no other voter is "
                + "left. The cause may be their machine, so check its disks, memory and libraries"
            return findings.refuse(.everythingLost, why, advising: remedy, seen)
        }
        // A store that is about to be read may allow an automatic restore.
        let isStoreUnread = spec.backup.store.isThere && seen.backups?.isUnread == true
        if names.isEmpty || isStoreUnread && seen.backupsBlocker == nil { return nil }
        let why = "\(what), but the damaged data of \(names) is in place"
        return findings.refuse(.everythingLost, why, advising: remedy, seen)
    }
}

extension MemberView {
    /// Whether its data is as it was when the recovery chose it. A new operator does not know what
    /// damaged data holds, and so chooses again.
    func isUsable(as source: Recovery.Source) -> Bool {
        source.isDamaged == true ? observed.examinedDamage?.end != nil : directory == .intact
    }
}
