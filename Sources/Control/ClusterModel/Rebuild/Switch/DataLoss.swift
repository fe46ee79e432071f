package import ClusterAPI

extension ClusterRecord {
    /// What is lost if the recovery in progress completes. Nil for a restore that a user chose over
    /// data that still exists, or as the initial data of a new cluster.
    ///
    /// - Parameter status: The last status before the old members were replaced.
    package func lossOfRecovery(
        status: ClusterStatus?,
        backups: BackupObservation?,
        at now: Timestamp
    ) -> DataLossStatus? {
        guard let recovery = activity.recovery else { return nil }
        let observed = status?.incarnation == incarnation ? status?.members ?? [] : []
        let log = backups?.log.flatMap { $0.incarnation == incarnation ? $0 : nil }
        let source: String
        let recovered: (revision: Int64, time: Timestamp?)
        if let restore = recovery.restore {
            let hasSurvivor = recovery.salvaged != nil || recovery.deferred != nil
            let hasNoData = !hasSurvivor && recovery.failedSalvages == nil
            let isTotalLoss = activity.hasBootstrapped && hasNoData
            guard restore.origin != .requested || isTotalLoss else { return nil }
            source = restore.source
            let logged = restore.backup != nil && log?.revision == restore.revision
            let times = [restore.asOf, restore.completeUntil, logged ? log?.time : nil]
            let time = times.compactMap(\.self).max()
            // The same data has a higher revision in a timeline that began with it.
            recovered = (restore.parent?.revision ?? restore.revision, time)
        } else if let salvaged = recovery.salvaged, let survivor = recovery.source?.survivor {
            let isDamaged = recovery.source?.isDamaged == true
            let lost = salvaged.dropped.map { ", without \($0.what)" } ?? ""
            source = isDamaged ? "damaged member \(survivor)\(lost)" : "member \(survivor)"
            // Data without some records is complete up to no time.
            let time = observed.first { $0.name == survivor }?.revisionTime
            recovered = (salvaged.revision, salvaged.dropped == nil ? time : nil)
        } else {
            return nil
        }
        var highest: (revision: Int64, time: Timestamp?) = (recovery.salvaged?.revision ?? 0, nil)
        func consider(_ revision: Int64?, _ time: Timestamp?) {
            guard let revision, revision >= highest.revision else { return }
            if revision > highest.revision || highest.time == nil { highest = (revision, time) }
        }
        consider(recovery.salvaged?.dropped?.newestRevision, nil)
        for member in observed { consider(member.revision, member.revisionTime) }
        if let log, log.isAstray != true {
            consider(log.revision, log.time)
            consider(log.saved, nil)
        }
        return DataLossStatus(
            incarnation: nextTimelineNumber,
            time: now,
            source: source,
            highest: highest,
            recovered: recovered
        )
    }
}

extension MemberObservation {
    /// When the member was last found healthy at a new revision. A member without a leader may be
    /// far behind, so its revision says nothing about the present time.
    func revisionTime(after old: MemberStatus?, at now: Timestamp) -> Timestamp? {
        guard probe.isServing, !probe.isLearner else { return old?.revisionTime }
        return probe.revision == old?.revision ? old?.revisionTime ?? now : now
    }
}
