import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Testing

/// A standby of an external etcd that was restored or recreated.
@Suite struct ExternalStandbyTests {
    /// For a standby that has loaded the backup of timeline `loaded`, out of `count` timelines.
    private func plan(loaded: Int, of count: Int, named: String?) throws -> StandbySyncPlan {
        var contents = BackupSeries.Contents()
        for number in 1...count {
            let time = noon.advanced(by: .seconds(number))
            let full = backup("full-\(number)", at: time, incarnation: number)
            contents.backups.append(full)
            contents.origins[full.timeline] = TimelineOrigin(full.timeline, .external, began: time)
        }
        let point = StandbyPoint(contents.backups[loaded - 1])
        let order = StandbyFetchRequest(staged: point, stagedAt: noon, asked: noon)
        return try #require(
            StandbySyncPlan(order, named: named, in: contents, saved: 0, waits: .none)
        )
    }

    @Test(arguments: [String?.none, "u1-1"])
    func `a standby cluster warns and does not reload when its source is restored or recreated`(
        named: String?
    )
        throws
    {
        let found = try plan(loaded: 1, of: 2, named: named)
        #expect(found.base == nil)
        #expect(found.warning?.contains("now writes timeline u1-2") == true)
    }

    @Test
    func `a standby cluster reloads from a recreated etcd only if its spec names the new history`()
        throws
    {
        let chosen = try plan(loaded: 1, of: 2, named: "u1-2")
        #expect(chosen.base?.name == "full-2" && chosen.warning == nil)
        let again = try plan(loaded: 2, of: 3, named: "u1-2")
        #expect(again.base == nil && again.warning?.contains("u1-3") == true)
    }
}
