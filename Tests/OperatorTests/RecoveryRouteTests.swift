import Backup
import ClusterAPI
import Testing

/// The delta log of a recovery that has no backup yet.
@Suite struct RecoveryRouteTests {
    /// The old log ends at revision 20, and the new one has five changes.
    private func recovered(at revision: Int64, matches: Bool?) -> (Histories, TimelineOrigin) {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.log("a-1", 11...20, at: 200)
        var origin = store.begin("a-2", .recovery, at: 300, from: ("a-1", revision))
        origin.matchesParent = matches
        store.contents.add(origins: [origin])
        store.log("a-2", (revision + 1001)...(revision + 1005), at: 310)
        return (store, origin)
    }

    @Test
    func `writes after a recovery are restorable if the recovered data matches the backups`() {
        var (store, origin) = recovered(at: 20, matches: true)
        #expect(store.contents.choice(.cluster("a")).timeline?.id == origin.timeline)
        #expect(store.contents.route(from: origin).legs.map(\.revision) == [1025])
        #expect(store.contents.unrestorableWrites(after: Histories.id("a-1")) == nil)
        origin = store.begin("a-3", .restore, at: 400, from: ("a-2", 1023))
        #expect(store.contents.route(from: origin).legs.map(\.revision) == [1023])
    }

    @Test
    func `writes after recovering data not known to match the backups are reported unrestorable`() {
        let cases = [recovered(at: 20, matches: nil), recovered(at: 22, matches: true)]
        for (store, origin) in cases {
            let old = Histories.id("a-1")
            #expect(store.contents.choice(.cluster("a")).timeline?.id == old)
            let text = store.contents.unrestorableWrites(after: old) ?? ""
            #expect(text.contains("to \(origin.firstRevision + 5) of timeline a-2 cannot be used"))
            #expect(store.contents.originsInUse == [origin])
        }
    }
}
