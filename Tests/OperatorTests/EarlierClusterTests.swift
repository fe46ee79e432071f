import Backup
import ClusterAPI
import Testing

/// Which other clusters with the same name lose their backups to the retention.
@Suite struct EarlierClusterTests {
    private static let day: Int64 = 86_400

    /// Cluster `a` had a delta log up to revision 20, from which `b` was restored at time 1000.
    private func recovered(at revision: Int64 = 20) -> Histories {
        var store = Histories()
        store.begin("a-1", .empty, at: 0)
        store.backup("a-1", 10, at: 100)
        store.log("a-1", 11...20, at: 900)
        store.heartbeat("a-1", at: 950)
        let ends = store.contents.ends
        store.begin("b-2", .restore, at: 1000, from: ("a-1", revision)) { $0.replacedAt = ends }
        store.backup("b-2", 1020, at: 1005)
        return store
    }

    private func fates(_ store: Histories, of reader: String = "b-2", at time: Int64 = 2 * day)
        -> [String]
    {
        var contents = store.seen(by: reader)
        contents.notes.listed = Set(contents.origins.keys)
        let name = ClusterName(name: "orders")
        return contents.earlierClusters(named: name, at: Timestamp(seconds: time)).map { cluster in
            cluster.fate.reasonToStay ?? "\(cluster.fate)"
        }
    }

    @Test func `a lost cluster's backups expire from a day after its recovery`() {
        #expect(fates(recovered(), at: 1000 + Self.day - 1) == ["undecided"])
        #expect(fates(recovered(), at: 1000 + Self.day) == ["expires"])
    }

    @Test func `a cluster that saved more than was recovered keeps its backups`() {
        let expected = ["it has saved more than this cluster got"]
        #expect(fates(recovered(at: 19)) == expected)
        var damaged = recovered(at: 10)
        damaged.contents.damagedDeltas = damaged.contents.deltas
        damaged.contents.deltas = []
        #expect(fates(damaged) == expected)
        var unreadable = recovered()
        let name = Backup.name(at: Timestamp(seconds: 940), random: 1)
        unreadable.contents.problems[name] = "its manifest cannot be read"
        #expect(fates(unreadable) == expected)
    }

    @Test func `a practice never expires the backups of a source that shows life`() {
        var beating = recovered()
        beating.heartbeat("a-1", at: 1060)
        #expect(fates(beating).isEmpty)
        var idle = recovered()
        idle.backup("a-1", 20, at: 5000)
        #expect(fates(idle).isEmpty)
    }

    @Test func `a source without a delta log has until its next scheduled backup to show life`() {
        func store(schedule: String?) -> Histories {
            var store = recovered()
            store.contents.notes.lastSigns = [:]
            var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
            cluster.spec.backup.schedule = schedule.flatMap { try? Schedule(parsing: $0) }
            store.contents.backups[0].resource = cluster.tree
            return store
        }
        let monthly = store(schedule: "@monthly")
        #expect(fates(monthly, at: 32 * Self.day - 1) == ["undecided"])
        #expect(fates(monthly, at: 32 * Self.day) == ["expires"])
        #expect(fates(store(schedule: nil)) == ["it has no schedule, so it may still run"])
    }

    @Test func `a stopped source keeps its backups until it is deleted`() {
        var store = recovered()
        store.contents.notes.lastSigns["a"]?.state = .stopped
        #expect(fates(store) == ["it was stopped or moved, not lost"])
        store.contents.notes.deleted = ["a"]
        #expect(fates(store) == ["expires"])
    }

    @Test func `a clone or an empty start expires nothing`() {
        let expected = ["this cluster was not recovered from it"]
        var clone = recovered()
        clone.contents.origins[Histories.id("b-2")]?.cause = .clone
        #expect(fates(clone) == expected)
        var empty = recovered()
        empty.contents.origins[Histories.id("b-2")]?.parent = nil
        #expect(fates(empty) == expected)
    }

    @Test func `an ancestor stays while the recovered cluster has no backup`() {
        var store = recovered()
        store.contents.backups.removeLast()
        #expect(fates(store).isEmpty)
    }

    @Test func `a lost ancestor is reported while the choice of latest needs its last backup`() {
        var store = Histories()
        store.begin("x-1", .empty, at: 0)
        let oldest = store.backup("x-1", 5, at: 100)
        store.begin("a-1", .empty, at: 200)
        store.takeOver(by: "a-1")
        let last = store.backup("a-1", 10, at: 300)
        store.heartbeat("a-1", at: 950)
        // The standby has read another store, and does not know `x`.
        store.begin("b-1", .promotion, at: 1000, from: ("a-1", 10))
        store.backup("b-1", 1010, at: 1005)
        var pruned = store.seen(by: "b-1")
        pruned.deleted[last.name] = last.time
        #expect(!pruned.isCurrentLatest())
        let unrelated = "this cluster was not recovered from it"
        let needed = "`latest` would be ambiguous without its last backup"
        #expect(fates(store, of: "b-1") == [needed, unrelated])
        store.contents.deleted[oldest.name] = oldest.time
        #expect(fates(store, of: "b-1") == ["expires", unrelated])
    }

    @Test func `every lost ancestor expires, and none is expired by a replaced cluster`() {
        var store = recovered()
        store.heartbeat("b-2", at: 1900)
        let ends = store.contents.ends
        store.begin("c-2", .restore, at: 2000, from: ("b-2", 1020)) { $0.replacedAt = ends }
        store.backup("c-2", 2020, at: 2005)
        #expect(fates(store, of: "c-2") == ["expires", "expires"])
        #expect(fates(store, of: "b-2").isEmpty)
    }
}
