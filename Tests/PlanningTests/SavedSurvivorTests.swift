import ClusterAPI
import ClusterModel
import Testing

/// The delta log across a recovery from a surviving member.
@Suite struct SavedSurvivorTests {
    /// The survivor's snapshot ends at revision 7.
    private func isSaved(
        logUntil end: Int64,
        undecided: UInt64 = 0,
        reported: Int64? = nil,
        isAstray: Bool? = nil
    ) -> Bool {
        let now = Orders.now.wall
        var recovery = Recovery(why: "lost", at: now)
        recovery.salvaged = .init(snapshot: "s", hasHash: true, revision: 7, bump: 9)
        recovery.source = .init(
            survivor: "orders-0",
            lastTerm: 3,
            lastIndex: 90,
            undecided: undecided,
            token: ""
        )
        var record = Orders.healthy().known
        record.advance(.beginSwitch(recovery))
        var backups = BackupObservation(store: "/backups")
        backups.log = LogObservation(incarnation: 1, first: 1, revision: end)
        backups.log?.isAstray = isAstray
        var member = MemberStatus(name: "orders-0", since: now, slot: 0, clientURL: "", peerURL: "")
        member.revision = reported
        var status = ClusterStatus()
        status.incarnation = 1
        status.members = [member]
        return record.hasSavedSurvivor(status: status, backups: backups)
    }

    @Test
    func `a surviving member's data counts as backed up only if committed and in the backup log`() {
        #expect(isSaved(logUntil: 7))
        #expect(!isSaved(logUntil: 6))
        #expect(!isSaved(logUntil: 7, isAstray: true))
        #expect(!isSaved(logUntil: 7, undecided: 2, reported: 6))
        #expect(isSaved(logUntil: 7, undecided: 2, reported: 7))
    }

    @Test
    func `after a quorum recovery, continuous backup starts without waiting for a full backup`() {
        var seen = Orders.healthy().with { record in
            record.incarnation = 2
            record.origins = [TimelineOrigin(record.timeline, .recovery, began: Orders.now.wall)]
        }
        seen.spec.backup.store.folder = "/backups"
        seen.spec.backup.continuous.isEnabled = true
        seen.backups = BackupObservation(store: "/backups")
        #expect(!seen.view.isDeltaLogDue)
        let timelineName = seen.known.timelineName
        seen.backups?.claimed = timelineName
        #expect(seen.view.isDeltaLogDue)
    }
}
