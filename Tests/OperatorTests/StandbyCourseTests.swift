import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Testing

/// When a standby continues with the delta log, when it starts over, and when it cannot follow.
@Suite struct StandbyCourseTests {
    /// For a standby that has loaded a backup of revision 10 of timeline `a-1`.
    private func course(
        named: String? = nil,
        isFinal: Bool = false,
        isSourceAlive: Bool = false,
        _ change: (inout Histories) -> Void
    ) throws -> StandbySyncPlan {
        var store = Histories()
        let base = store.backup("a-1", 10, at: 100)
        change(&store)
        let now = Timestamp(seconds: 5000)
        var order = StandbyFetchRequest(staged: StandbyPoint(base), stagedAt: now, asked: now)
        order.isFinal = isFinal
        let waits: StandbySyncPlan.Patience =
            isFinal ? .none : isSourceAlive ? .untilSourceIsSilent : .untilFirstBackup
        return try #require(
            StandbySyncPlan(order, named: named, in: store.contents, saved: 0, waits: waits)
        )
    }

    @Test func `a standby does not load a full backup that the delta log covers`() throws {
        let found = try course { store in
            store.backup("a-1", 15, at: 200) { ($0.restores, $0.users) = (["old"], ["shop"]) }
            store.log("a-1", 8...12, 13...20, at: 210)
        }
        #expect(found.base == nil && found.warning == nil)
        #expect(found.segments.map(\.last) == [12, 20])
        #expect(found.inheritance?.restores == ["old"] && found.inheritance?.users == ["shop"])
    }

    @Test func `a standby reports a gap in the delta log until a full backup closes it`() throws {
        let open = try course { $0.log("a-1", 11...12, 16...20, at: 210) }
        #expect(open.segments.map(\.last) == [12] && open.warning != nil)
        let closed = try course { store in
            store.log("a-1", 11...12, 16...20, at: 210)
            store.backup("a-1", 15, at: 200)
        }
        #expect(closed.base?.revision == 15)
    }

    @Test func `a standby reloads a full backup after its source changes users or is restored`()
        throws
    {
        let users = try course { store in
            store.log("a-1", 11...20, at: 210)
            store.backup("a-1", 15, at: 200) { $0.authRevision = 2 }
        }
        #expect(users.base?.revision == 15)
        // The source's clock was set back.
        #expect(try course { $0.backup("a-2", 1020, at: 50) }.base?.incarnation == 2)
    }

    @Test
    func `a standby follows a source recreated empty only if spec.standby.timeline selects it`()
        throws
    {
        for hasOrigin in [true, false] {
            func recreate(_ store: inout Histories) {
                if hasOrigin { store.begin("x-1", .empty, at: 190) }
                store.backup("x-1", 500, at: 200)
            }
            let found = try course(recreate)
            #expect(found.base == nil && found.warning?.contains("x-1") == true)
            #expect(try course(named: "x-1", recreate).base?.uid == "x")
        }
    }

    @Test func `a standby asks for spec.standby.timeline if the store has only unrelated backups`()
        throws
    {
        let found = try course { store in
            store.contents.backups = []
            store.backup("x-1", 500, at: 200)
        }
        #expect(found.base == nil && found.warning?.contains("spec.standby.timeline") == true)
    }

    @Test func `a standby follows a source that an earlier release restored`() throws {
        let found = try course { $0.backup("b-2", 1020, at: 200) { $0.restores = ["new-site"] } }
        #expect(found.base?.uid == "b" && found.warning == nil)
    }

    @Test
    func `a standby switches to another, promoted standby unless the old source is still active`()
        throws
    {
        func promote(_ store: inout Histories) {
            store.begin("b-1", .promotion, at: 1000, from: ("a-1", 10))
            store.backup("b-1", 1010, at: 1001)
        }
        #expect(try course(promote).base?.uid == "b")
        #expect(try course(isSourceAlive: true, promote).base == nil)

        func drill(_ store: inout Histories) {
            promote(&store)
            store.log("a-1", 11...12, at: 1020)
        }
        let contested = try course(drill)
        #expect(contested.base == nil && contested.segments.map(\.last) == [12])
        #expect(contested.warning?.contains("spec.standby.timeline") == true)
        let thrownAway = try course { store in
            drill(&store)
            store.contents.notes.deleted = ["b"]
        }
        #expect(thrownAway.base == nil && thrownAway.warning == nil)
        let named = try course(named: "a-1", drill)
        #expect(named.warning == nil && named.segments.map(\.last) == [12])
        let takenBack = try course { store in
            drill(&store)
            store.takeOver(by: "a-1")
        }
        #expect(takenBack.base == nil && takenBack.warning == nil)
    }

    @Test func `a standby reports the promotion of another standby, even under another name`()
        throws
    {
        let found = try course { $0.promoteElsewhere("w-1", from: "a-1") }
        #expect(found.base == nil && found.warning?.contains("default/west") == true)
        let named = try course(named: "a-1") { $0.promoteElsewhere("w-1", from: "a-1") }
        #expect(named.warning == nil && named.caveats.map(\.kind) == [.otherCluster])
    }

    @Test func `a standby loads a rolled-back source's new backup although its revision is lower`()
        throws
    {
        #expect(try course { $0.backup("a-1", 8, at: 200) }.base?.revision == 8)
    }

    @Test func `a standby's promotion does not wait for the first backup of a restored source`()
        throws
    {
        func restore(_ store: inout Histories) {
            store.log("a-1", 11...20, at: 900)
            store.begin("a-2", .restore, at: 1000, from: ("a-1", 12))
        }
        #expect(try course(restore).warning?.contains("has just begun") == true)
        #expect(try course(isFinal: true, restore).origin?.timeline.incarnation == 2)
        let fromFile = try course(isFinal: true) { $0.begin("a-2", .restore, at: 1000) }
        #expect(fromFile.origin == nil && fromFile.warning?.contains("no backup yet") == true)
    }

    @Test(arguments: [(30, false), (29, true)] as [(Int64, Bool)])
    func `a standby reports another cluster's unencrypted backup unless its source replaced it`(
        replacedAt revision: Int64,
        isMentioned: Bool
    ) throws {
        let found = try course { store in
            store.begin("a-1", .empty, at: 0) {
                $0.replacedAt = [TimelineEnd(Histories.id("b-1"), revision: revision)]
            }
            let backup = store.backup("b-1", 30, at: 50)
            store.contents.unsealed = [backup.name]
        }
        #expect(found.warning == nil && found.base == nil)
        #expect(found.caveats.contains { $0.text.contains("not encrypted") } == isMentioned)
    }

    @Test func `a standby warns if its source's newer backup data is unencrypted or damaged`()
        throws
    {
        let plain = try course { store in
            store.log("a-1", 11...12, at: 200)
            (store.contents.unsealedDeltas, store.contents.deltas) = (store.contents.deltas, [])
        }
        #expect(plain.warning?.contains("not encrypted") == true)
        let damaged = try course { store in
            let backup = store.backup("a-1", 30, at: 200)
            store.contents.damaged = [store.contents.backups.removeLast()]
            store.contents.problems[backup.name] = "its data is damaged"
        }
        #expect(damaged.warning?.contains("is unusable") == true)
    }
}
