import Backup
import BackupJobs
import ClusterAPI
import Testing

/// The timelines that several operators have saved from one external etcd.
@Suite struct ExternalHistoryTests {
    /// Operators `a`, `b` and `c` have each backed up revision 1000.
    private var threeNodes: Histories {
        var store = Histories()
        for (index, name) in ["a-1", "b-1", "c-1"].enumerated() {
            store.begin(name, .external, at: 0)
            store.backup(name, 1000, at: Int64(index)) { $0.historyNumber = 1 }
        }
        return store
    }

    private func line(_ store: Histories) -> [String] {
        let found = store.contents.choice(.name).timeline?.line(among: store.contents.timelines)
        return (found ?? []).map { "\($0.id)" }
    }

    @Test
    func `if several operators back up one etcd, backups with the highest revision are preferred`()
    {
        var store = threeNodes
        store.takeOver(by: "c-1")
        store.log("a-1", 1001...1005, at: 900)
        store.log("b-1", 1001...1009, at: 100)
        #expect(line(store) == ["b-1", "a-1", "c-1"])
        for name in ["a-1", "b-1", "c-1"] {
            #expect(store.seen(by: name).standing.replacement == nil)
        }
    }

    @Test
    func `after an external etcd's data is replaced, new backups win over higher old revisions`() {
        var store = threeNodes
        store.begin("a-2", .external, at: 50) { $0.firstRevision = 7 }
        store.backup("a-2", 7, at: 51) { $0.historyNumber = 2 }
        #expect(line(store) == ["a-2", "c-1", "b-1", "a-1"])
        #expect(store.seen(by: "b-1").standing.replacement != nil)
        store.begin("b-2", .external, at: 52) { $0.firstRevision = 7 }
        #expect(store.seen(by: "b-2").standing.replacement == nil)
    }

    @Test
    func `choosing a backup reports a conflict if unrelated backups have different cluster IDs`() {
        var store = threeNodes
        store.begin("d-1", .external, at: 0)
        store.backup("d-1", 2000, at: 9) { backup in
            backup.historyNumber = 1
            backup.clusterID = "c2"
        }
        #expect(store.contents.choice(.name).conflict != nil)
    }
}
