import Backup
import ClusterAPI
import Testing

/// Which timeline has the newest data, and how one without a backup is rebuilt.
@Suite struct TimelineChoiceTests {
    private func latest(_ store: Histories, _ scope: TimelineChoice.Scope = .name) -> String {
        switch store.contents.choice(scope) {
        case .nothing: "nothing"
        case .one(let chosen, let rivals): "\(chosen.id)" + rivals.map { " over \($0.id)" }.joined()
        case .ambiguous(let all): all.map { "\($0.id)" }.joined(separator: " or ")
        }
    }

    @Test func `a later backup of the old primary does not hide its successor`() {
        var store = Histories.failover
        store.backup("a-1", 20, at: 2000)
        #expect(latest(store) == "b-1")
        #expect(store.contents.backup("latest")?.uid == "b")
        #expect(latest(store, .cluster("a")) == "a-1")
    }

    @Test func `a clock that is ahead does not make the old primary a rival`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.log("a-1", 11...20, at: 1200)
        store.begin("b-1", .promotion, at: 1000, from: ("a-1", 20))
        #expect(latest(store) == "b-1")
    }

    @Test func `while both are written a user decides, until one outlives the other`() {
        var store = Histories.failover
        store.log("a-1", 21...25, at: 1100)
        #expect(latest(store) == "a-1 or b-1")
        #expect(store.contents.backup("latest") == nil)
        let problem = store.contents.choice(.name).problem ?? ""
        #expect(
            problem.contains("at revision 25") && problem.contains("promotion from revision 20")
        )

        var failover = store
        failover.log("b-1", 1021...1030, at: 1700)
        #expect(latest(failover) == "b-1 over a-1")
        // The promoted cluster may only be idle.
        store.log("a-1", 26...30, at: 5000)
        #expect(latest(store) == "a-1 or b-1")
        store.log("a-1", 31...40, at: 9000)
        #expect(latest(store) == "a-1 over b-1")
    }

    @Test func `an idle source that outlives a drill is not given up`() {
        var store = Histories.failover
        store.backup("a-1", 20, at: 90_000)
        #expect(latest(store) == "a-1 or b-1")
    }

    @Test func `a recovery of the old primary does not make it the successor`() {
        var store = Histories.failover
        store.begin("a-2", .recovery, at: 1100, from: ("a-1", 20))
        store.backup("a-2", 1020, at: 1105)
        #expect(latest(store) == "a-2 or b-1")
    }

    @Test func `two promotions from one source are rivals`() {
        var store = Histories.failover
        store.begin("c-1", .promotion, at: 1100, from: ("a-1", 20))
        #expect(latest(store) == "b-1 or c-1")
    }

    @Test func `going back twice follows the origins, whatever the clocks say`() {
        var store = Histories.failover
        store.begin("c-1", .promotion, at: 1010, from: ("b-1", 1020))
        store.begin("d-1", .promotion, at: 500, from: ("c-1", 2020))
        store.contents.deltas = []
        store.contents.backups.removeAll { $0.uid == "a" }
        store.contents.origins[Histories.id("d-1")]?.began = Timestamp(seconds: 1008)
        #expect(latest(store) == "d-1")
    }

    @Test func `timelines without an origin are ordered by their last backup`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.backup("b-2", 1010, at: 200)
        #expect(latest(store) == "b-2")
        store.backup("a-1", 15, at: 300)
        #expect(latest(store) == "a-1")
    }

    @Test func `a timeline without a backup is its origin and its own log`() throws {
        var store = Histories()
        let base = store.backup("a-1", 10, at: 100)
        store.log("a-1", 11...20, 21...30, at: 200)
        store.begin("a-2", .restore, at: 300, from: ("a-1", 15))
        store.log("a-2", 1016...1018, at: 310)
        let third = store.begin("a-3", .restore, at: 400, from: ("a-2", 1018))
        store.log("a-3", 2019...2020, 2025...2030, at: 410)
        #expect(latest(store, .cluster("a")) == "a-3")

        let route = store.contents.route(from: third)
        #expect(route.start == .backup(base, [store.contents.deltas[0]], revision: 15))
        #expect(route.legs.map { [$0.start, $0.revision] } == [[1015, 1018], [2018, 2020]])
        #expect(store.contents.originsInUse.count == 2)
    }

    @Test func `a timeline that revoked leases does so again, even without a change`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        var second = store.begin("a-2", .restore, at: 300, from: ("a-1", 10))
        second.revokesLeases = true
        store.contents.add(origins: [second])
        let third = store.begin("a-3", .restore, at: 400, from: ("a-2", 1010))
        let legs = store.contents.route(from: third).legs
        #expect(legs.map(\.revision) == [1010])
        #expect(legs.map(\.revokesLeases) == [true])
    }

    @Test func `a restore from a file never falls back to what it replaced`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        let origin = store.begin("a-2", .restore, at: 300)
        #expect(latest(store) == "a-2")
        #expect(store.contents.route(from: origin).start == .elsewhere(origin))
    }

    @Test func `a recovery without a backup falls back to the timeline before it`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.begin("a-2", .recovery, at: 300, from: ("a-1", 12))
        #expect(latest(store, .cluster("a")) == "a-1")
    }

    @Test func `an origin does not lead an encrypted cluster to unencrypted data`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100) { $0.keyID = "k" }
        store.backup("x-1", 10, at: 200)
        let forged = store.begin("a-2", .restore, at: 300, from: ("x-1", 10))
        #expect(store.contents.route(from: forged).start == .elsewhere(forged))
    }
}
