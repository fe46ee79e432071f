import ClusterAPI

/// Puts the cluster back to what `spec.restore` names, once its snapshot is here and whole. Until
/// then the members serve on, and if it cannot be had nothing changes.
func restore(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard let wanted = wantedRestore(seen), case .read(let record) = seen.record,
        record.phase == .bootstrapped
    else { return nil }
    // Once all are stopped it could neither go on nor back before somebody has put that right.
    if let why = heldData(seen) ?? seen.unreadable ?? seen.refusal {
        findings.note(.unmet, "RestoreFailed", "cannot start restore \(wanted.id): \(why)")
        return nil
    }
    if let stranger = seen.heirOfTheOld(record) {
        findings.note(
            .unmet,
            "RestoreFailed",
            "cannot start restore \(wanted.id): unmanaged voter \(stranger.summary) would keep "
                + "running with the old data; remove it (`etcdctl member remove \(stranger.id)`), "
                + "or stop it permanently and set \(record.consentText)"
        )
        return nil
    }
    return beginRestore(wanted, record, seen, &findings)
}

/// The first step of a restore; nil while its snapshot is not here, which the notes tell.
func beginRestore(
    _ wanted: ClusterSpec.Restore,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) -> Plan? {
    guard let prepared = seen.fetched(for: wanted) else {
        let reason = wanted.id == formerLife ? "CheckingBackupStore" : "RestorePreparing"
        findings.note(.underway, reason, preparation(of: wanted))
        return nil
    }
    if let failure = prepared.failure, wanted.id == formerLife {
        let what = "cannot bootstrap until existing backups are ruled out or restored"
        findings.note(.unmet, "BootstrapBlocked", "\(what): \(failure)")
        return nil
    }
    if let failure = prepared.failure {
        findings.note(.unmet, "RestoreFailed", "cannot start restore \(wanted.id): \(failure)")
        return nil
    }
    let reason =
        if wanted.id == formerLife {
            "the cluster has no local state, and \(prepared.source) is available"
        } else if wanted.id.hasPrefix(dataLoss) {
            "the data of all members is lost, and \(prepared.source) is available"
        } else {
            "spec.restore (id \(wanted.id)) requests \(prepared.source)"
        }
    return .act([.beginRestore(prepared)], because: reason, .recovering)
}

extension Observation {
    /// A member of somebody else's that can be removed now, or that could serve without ours; nil
    /// where there is none.
    fileprivate func heirOfTheOld(_ record: ClusterRecord) -> Stranger? {
        if record.hasConsent { return nil }
        let started = record.startedStrangers
        let count = record.voters.count + (record.strangers?.count ?? 0)
        return memberList != nil || started.count > count / 2 ? started.first : nil
    }

    /// Why nobody can tell what is in some member's place, whether it runs or not; nil when
    /// everybody's data is known.
    fileprivate var unreadable: String? {
        members.lazy.compactMap { member in
            switch member.directory {
            case .unknown(let why), .foreign(let why): "\(member.name): \(why)"
            case .intact, .empty, .damaged, .gone, .misplaced, .aside: nil
            }
        }.first
    }
}
