import Backup
import ClusterAPI
import Testing

/// Which timeline has the newest data, and how one without a backup is rebuilt.
@Suite struct TimelineChoiceTests {
    private func latest(_ store: Histories, _ scope: TimelineChoice.Scope = .name) -> String {
        switch store.contents.choice(scope) {
        case .nothing: "nothing"
        case .one(let chosen, let rivals): "\(chosen.id)" + rivals.map { " over \($0.id)" }.joined()
        case .contested(let chosen, let rivals):
            "\(chosen.id)" + rivals.map { " against \($0.id)" }.joined()
        case .promoted(let source): "\(source.id) before \(source.successors.map(\.cluster))"
        case .ambiguous(let all): all.map { "\($0.id)" }.joined(separator: " or ")
        }
    }

    /// An idle cluster `a`, whose clock is ahead, and a cluster `b` that was promoted from it.
    private var drill: Histories {
        var store = Histories()
        store.backup("a-1", 10, at: 5000) { $0.counter = 1 }
        store.heartbeat("a-1", at: 5060)
        let ends = store.contents.ends
        store.begin("b-1", .promotion, at: 1000, from: ("a-1", 10)) { $0.replacedAt = ends }
        store.backup("b-1", 1010, at: 1005)
        return store
    }

    @Test
    func `the latest backup is ambiguous if the old primary is still active after a failover`() {
        #expect(latest(drill) == "b-1")
        var (beating, saving, legacy) = (drill, drill, Histories.failover)
        beating.heartbeat("a-1", at: 5120)
        // Its clock was set back.
        saving.backup("a-1", 10, at: 50) { $0.counter = 2 }
        legacy.backup("a-1", 20, at: 2000)
        for store in [beating, saving, legacy] {
            #expect(latest(store) == "b-1 against a-1" && store.contents.backup("latest") == nil)
            #expect(latest(store, .cluster("a")) == "a-1")
        }
    }

    @Test func `a source whose promoted standby is deleted warns, but is not superseded`() {
        var store = drill
        store.contents.notes.deleted = ["b"]
        #expect(latest(store) == "b-1" && store.seen(by: "a-1").standing.replacement == nil)
        let standing = store.seen(by: "a-1").standing
        #expect(standing.conflict?.contains("b-1") == true && standing.mustShowLife)
        store.heartbeat("a-1", at: 5120)
        #expect(latest(store) == "b-1 against a-1")
        store.contents.notes.deleted = ["a", "b"]
        #expect(latest(store) == "b-1 against a-1")
        store.contents.notes.deleted = ["a"]
        #expect(latest(store) == "b-1")
    }

    @Test
    func `a failover no longer counts if the old primary takes over or outlives the new one`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.promoteElsewhere("w-1", from: "a-1")
        #expect(latest(store) == #"a-1 before ["default/west"]"#)
        #expect(latest(store, .cluster("a")) == "a-1")
        #expect(store.seen(by: "a-1").standing.replacement?.contains("default/west") == true)
        var (deleted, takenBack) = (store, store)
        var times = StoreTimes()
        times.deleted[Histories.id("w-1")] = Timestamp(seconds: 200)
        times.lastLife = Timestamp(seconds: 199)
        deleted.contents.notes.times = [times]
        #expect(latest(deleted) == #"a-1 before ["default/west"]"#)
        #expect(deleted.seen(by: "a-1").standing.replacement == nil)
        // Each of two stores has a clock of its own.
        times.deleted[Histories.id("w-1")] = Timestamp(seconds: 20)
        times.lastLife = Timestamp(seconds: 21)
        deleted.contents.notes.times.append(times)
        #expect(deleted.contents.timelines[0].outlivedSuccessors?.contains("w-1") == true)
        takenBack.takeOver(by: "a-1")
        for store in [deleted, takenBack] {
            #expect(latest(store) == "a-1" && store.seen(by: "a-1").standing.replacement == nil)
        }
    }

    @Test func `an old primary whose clock is ahead does not conflict with the promoted cluster`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.log("a-1", 11...20, at: 1200)
        store.begin("b-1", .promotion, at: 1000, from: ("a-1", 20))
        #expect(latest(store) == "b-1")
    }

    @Test(arguments: [1, 1100, 900_000] as [Int64], [1, 1700, 900_000] as [Int64])
    func `if old and new primary both have new writes, a user must choose the timeline`(
        old: Int64,
        new: Int64
    ) {
        var store = Histories.failover
        store.log("a-1", 21...25, at: old)
        store.backup("a-1", 25, at: old + 100)
        store.log("b-1", 1021...1030, at: new)
        #expect(latest(store) == "b-1 against a-1")
        #expect(store.contents.backup("latest") == nil)
        let problem = store.contents.choice(.name).problem ?? ""
        #expect(problem.contains("at revision 25") && problem.contains("from revision 20"))
        #expect(store.seen(by: "a-1").standing.replacement?.contains("b-1") == true)
        #expect(store.seen(by: "b-1").standing.replacement == nil)
        store.contents.notes.deleted = ["a"]
        #expect(latest(store) == "b-1 over a-1")
    }

    @Test
    func `the latest backups are those of the store's last owner, until a standby is promoted`() {
        var store = Histories.failover
        store.log("a-1", 21...25, at: 1100)
        store.takeOver(by: "a-1")
        #expect(latest(store) == "a-1" && store.seen(by: "a-1").standing.replacement == nil)
        #expect(store.seen(by: "b-1").standing.replacement != nil)
        store.log("b-1", 1021...1030, at: 1200)
        #expect(latest(store) == "a-1 against b-1")
        store.takeOver(by: "b-1")
        store.begin("b-2", .restore, at: 5, from: ("b-1", 1030))
        #expect(latest(store) == "b-2 over a-1")
        store.begin("c-1", .promotion, at: 2, from: ("b-2", 2030))
        #expect(latest(store) == "c-1")
    }

    @Test(arguments: [TimelineOrigin.Cause.recovery, .restore])
    func `restoring or recovering the old primary does not make its backups the latest`(
        cause: TimelineOrigin.Cause
    ) {
        var store = Histories.failover
        // An earlier release records this claim.
        store.begin("a-2", cause, at: 1100, from: ("a-1", 20)) {
            $0.replaces = [Histories.id("b-1")]
        }
        store.backup("a-2", 1020, at: 900_000)
        #expect(latest(store) == "b-1 against a-2")
    }

    @Test
    func `the latest backup is ambiguous after a rolled-back machine resumes pre-restore data`() {
        var store = Histories()
        store.begin("a-1", .empty, at: 0)
        store.backup("a-1", 10, at: 100)
        store.begin("a-2", .restore, at: 200, from: ("a-1", 10))
        #expect(store.seen(by: "a-1").standing.isForgotten)
        #expect(store.seen(by: "a-1").choice(.cluster("a")).timeline?.id.incarnation == 1)
        store.contents.notes.resumed[Histories.id("a-1")] = 2
        #expect(latest(store) == "a-1 or a-2")
        var decided = store
        decided.takeOver(by: "a-1")
        #expect(latest(decided) == "a-1" && decided.seen(by: "a-1").standing.replacement == nil)

        store.begin("a-3", .restore, at: 300, from: ("a-1", 10)) { $0.skipped = [2] }
        #expect(latest(store) == "a-2 or a-3" && store.seen(by: "a-3").standing.replacement != nil)
        #expect(latest(store, .branch(Histories.id("a-1"))) == "a-3")
        store.takeOver(by: "a-3")
        #expect(latest(store) == "a-3" && store.seen(by: "a-3").standing.replacement == nil)
    }

    @Test
    func `which backups continue a past restore is ambiguous if a new cluster has replaced it`() {
        var store = Histories()
        store.backup("a-2", 10, at: 100) { $0.restores = ["spring"] }
        #expect(latest(store, .restored("spring")) == "a-2")
        store.begin("x-1", .empty, at: 0) { $0.replaces = [Histories.id("a-2")] }
        store.backup("x-1", 1, at: 1)
        #expect(latest(store, .restored("spring")) == "a-2 or x-1")
    }

    @Test
    func `the latest backup history is ambiguous if two standbys of one source were promoted`() {
        var store = Histories.failover
        store.begin("c-1", .promotion, at: 1100, from: ("a-1", 20))
        #expect(latest(store) == "b-1 or c-1")
    }

    @Test
    func `after several failovers, the latest history is found even if the sites' clocks differ`() {
        var store = Histories.failover
        store.begin("c-1", .promotion, at: 1010, from: ("b-1", 1020))
        store.begin("d-1", .promotion, at: 500, from: ("c-1", 2020))
        #expect(latest(store) == "d-1")
    }

    @Test func `backup timelines without recorded ancestry are ordered by their last backup`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.backup("b-2", 1010, at: 200)
        #expect(latest(store) == "b-2")
        store.backup("a-1", 15, at: 300)
        #expect(latest(store) == "a-1")
    }

    @Test
    func `a restored cluster with no full backup is restorable from an older one plus delta logs`()
        throws
    {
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

    @Test func `a restore plan repeats an earlier restore's lease revocation, even with no writes`()
    {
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

    @Test
    func `a cluster restored from a file never falls back to backups of the data it replaced`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        let origin = store.begin("a-2", .restore, at: 300)
        #expect(latest(store) == "a-2")
        #expect(store.contents.route(from: origin).start == .elsewhere(origin))
    }

    @Test
    func `a recovered cluster without a backup falls back to backups from before the recovery`() {
        var store = Histories()
        store.backup("a-1", 10, at: 100)
        store.begin("a-2", .recovery, at: 300, from: ("a-1", 12))
        #expect(latest(store, .cluster("a")) == "a-1")
    }

    @Test func `forged restore history cannot make an encrypted cluster use an unencrypted backup`()
    {
        var store = Histories()
        store.backup("a-1", 10, at: 100) { $0.keyID = "k" }
        store.backup("x-1", 10, at: 200)
        let forged = store.begin("a-2", .restore, at: 300, from: ("x-1", 10))
        #expect(store.contents.route(from: forged).start == .elsewhere(forged))
    }
}
