import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct SecondStoreStatusTests {
    private static func ago(_ seconds: Int64) -> Timestamp {
        Timestamp(seconds: Orders.now.wall.seconds - seconds)
    }

    /// A cluster with two healthy stores, which were checked five minutes ago.
    private static func cluster() -> Observation {
        var seen = Orders.healthy()
        for index in seen.members.indices { seen.members[index].probe.revision = 7 }
        seen.spec.backup.store.folder = "/a"
        seen.spec.backup.secondary.store.folder = "/b"
        var backups = BackupObservation(store: "/a")
        backups.stores = [StoreObservation(place: "/a"), StoreObservation(place: "/b")]
        backups.last = BackupTests.last(ago: 3600)
        for index in 0...1 { backups.stores?[index].last = BackupTests.last(ago: 3600) }
        backups.looked = ago(300)
        backups.isFollowed = true
        backups.log = LogObservation(incarnation: 1, first: 7, revision: 9)
        backups.log?.uploads = [LogObservation.Upload(), LogObservation.Upload()]
        seen.backups = backups
        return seen
    }

    private func report(_ seen: Observation) -> ClusterStatus {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    @Test func `BackupHealthy names a store that fails, lags or cannot prevent concurrent writes`()
        throws
    {
        var seen = Self.cluster()
        seen.backups?.stores?[1].isUnguarded = true
        var health = try #require(report(seen).condition(.backupHealthy))
        #expect(health.reason == "BackupTaken")
        #expect(health.message.contains("backup store /b cannot prevent concurrent writes"))

        seen.backups?.stores?[1].behindSince = Self.ago(3600)
        health = try #require(report(seen).condition(.backupHealthy))
        #expect(health.reason == "StoreBehind")
        #expect(health.message.hasPrefix("the secondary backup store /b is catching up"))
        #expect(report(seen).backup?.secondary?.behindSince == Self.ago(3600))

        seen.backups?.stores?[0].failure = "disk full"
        health = try #require(report(seen).condition(.backupHealthy))
        #expect(health.reason == "StoreFailing")
        #expect(health.message == "the primary backup store /a is failing: disk full")
    }

    @Test func `a brief upload failure shows in the backup status but not in BackupHealthy`() {
        var seen = Self.cluster()
        seen.backups?.log?.uploads?[1].failure = "timeout"
        seen.backups?.log?.uploads?[1].changed = Self.ago(5)
        #expect(report(seen).backup?.secondary?.message == "timeout")
        #expect(report(seen).condition(.backupHealthy)?.reason == "BackupTaken")
        seen.backups?.log?.uploads?[1].changed = Self.ago(200)
        #expect(report(seen).condition(.backupHealthy)?.reason == "StoreFailing")
    }

    @Test
    func `a backup store is checked at once if it lags or has recovered, but later if failing`() {
        var seen = Self.cluster()
        #expect(!seen.view.isStoreCheckDue)
        seen.backups?.stores?[1].behindSince = Self.ago(3600)
        #expect(seen.view.isStoreCheckDue)
        seen.backups?.stores?[1].failure = "unreachable"
        #expect(!seen.view.isStoreCheckDue)
        seen.backups?.log?.uploads?[1].changed = Self.ago(1)
        #expect(seen.view.isStoreCheckDue)
        seen.backups?.log?.uploads?[1].changed = nil
        seen.backups?.looked = Self.ago(600)
        #expect(seen.view.isStoreCheckDue)
    }
}
