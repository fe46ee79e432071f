import ClusterAPI
import ClusterModel
import Rules
import Testing

/// How lost writes are measured and reported.
@Suite struct DataLossTests {
    /// The status after orders-0 fell behind at revision 622 and the others reached 3062 a minute
    /// later.
    private func statusBeforeLoss() -> ClusterStatus {
        var seen = Orders.healthy()
        for index in 0..<3 { seen = seen.with(index) { $0.probe.revision = 622 } }
        let first = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        seen.now.wall = seen.now.wall.advanced(by: .seconds(60))
        for index in 1..<3 { seen = seen.with(index) { $0.probe.revision = 3062 } }
        seen = seen.with(0) { member in
            member.probe.verdict = .noLeader
            member.probe.revision = 630
        }
        return status(of: seen, plan: plan(seen), failure: nil, previous: first)
    }

    private func recovering(survivorAt revision: Int64?, restore id: String?) -> ClusterRecord {
        var recovery = Recovery(why: "data is lost", at: Orders.now.wall)
        recovery.source = Recovery.Source(
            survivor: "orders-0",
            lastTerm: 2,
            lastIndex: 9,
            undecided: 0,
            token: "t"
        )
        if let revision {
            recovery.salvaged = .init(snapshot: "s", hasHash: true, revision: revision, bump: 0)
        }
        if let id {
            var wanted = ClusterSpec.Restore()
            wanted.id = id
            var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
            prepared.revision = 100
            prepared.asOf = Timestamp(seconds: Orders.now.wall.seconds - 40)
            recovery.restore = prepared
        }
        var record = Orders.record(.serving)
        record.advance(.beginSwitch(recovery))
        return record
    }

    private func measure(_ record: ClusterRecord) -> DataLossStatus? {
        record.lossOfRecovery(status: statusBeforeLoss(), backups: nil, at: Orders.now.wall)
    }

    @Test
    func `a recovery from a lagging member reports how many revisions and seconds were lost`()
        throws
    {
        let loss = try #require(measure(recovering(survivorAt: 630, restore: nil)))
        #expect(loss.highestRevision == 3062 && loss.recoveredRevision == 630)
        #expect(loss.seconds == 60)
        #expect(loss.summary.contains("at least 2432 revisions are lost"))
    }

    @Test
    func `a recovery warns of possible loss even if it recovers the highest revision ever seen`()
        throws
    {
        let loss = try #require(measure(recovering(survivorAt: 4000, restore: nil)))
        #expect(loss.lostRevisions == 0 && loss.seconds == nil)
        #expect(loss.summary.contains("any later writes are lost"))
    }

    @Test(arguments: ["data-loss-1", "by-hand"])
    func `the loss after restoring a fully lost cluster is measured from its backup`(id: String)
        throws
    {
        let loss = try #require(measure(recovering(survivorAt: nil, restore: id)))
        #expect(loss.lostRevisions == 2962 && loss.seconds == 100)
    }

    @Test func `a loss is dated from the last time at which the restored data was complete`() throws
    {
        var record = recovering(survivorAt: nil, restore: "data-loss-1")
        let time = Timestamp(seconds: Orders.now.wall.seconds + 57)
        record.updateRecovery { $0.restore?.completeUntil = time }
        let loss = try #require(measure(record))
        #expect(loss.recoveredTime == time && loss.seconds == 3)
    }

    @Test func `a restore that a user requested over intact data is not reported as data loss`() {
        #expect(measure(recovering(survivorAt: 3062, restore: "back")) == nil)
    }

    @Test func `data loss causes a warning during the recovery, and stays in the status after it`()
        throws
    {
        var record = recovering(survivorAt: 630, restore: nil)
        let loss = try #require(measure(record))
        record.lastDataLoss = loss
        record.incarnation += 1
        record.updateRecovery { $0.phase = .retiring }
        let warning = Note(.degraded, .writesLost, loss.summary)
        #expect(plan(Orders.cluster(record, running: false)).notes.contains(warning))
        record.advance(.endSwitch)
        let seen = Orders.cluster(record)
        #expect(!plan(seen).notes.contains(warning))
        let reported = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(reported.lastDataLoss == loss)
    }
}
