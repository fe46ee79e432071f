import ClusterAPI
import Planning
import Rules
import Testing

@Suite struct StandbyTests {
    private static let now = Orders.now.wall
    private static let point = StandbyPoint(
        source: "prod/orders",
        uid: "u0",
        incarnation: 1,
        backup: "full-1",
        revision: 7,
        time: now
    )

    private static func ago(_ seconds: Int64) -> Timestamp { now.advanced(by: .seconds(-seconds)) }

    private func declared() -> Observation {
        var seen = Orders.fresh()
        seen.spec.standby = ClusterSpec.Standby()
        seen.spec.standby?.cluster = "prod/orders"
        return seen
    }

    /// With data, and a fetch that was ordered some seconds ago and found nothing new.
    private func following(fetchedAgo seconds: Int64 = 2) -> Observation {
        var record = Orders.record(.planned, launched: false)
        record.members.removeLast(2)
        record.activity = .rebuilding(.standby(nil))
        var seen = Orders.cluster(record, directory: .empty, running: false)
        seen.spec = declared().spec
        var staged = StagedData(at: Self.ago(100))
        (staged.point, staged.checked) = (Self.point, staged.at)
        seen.staged = staged
        let order = StandbyFetchRequest(
            staged: Self.point,
            stagedAt: staged.at,
            asked: Self.ago(seconds)
        )
        var prepared = PreparedRestore(ClusterSpec.Restore(), tried: order.asked)
        prepared.generation = seen.generation
        prepared.standby = StandbyUpdate(order)
        prepared.standby?.isComplete = true
        seen.prepared = prepared
        return seen
    }

    private func report(_ seen: Observation) -> ClusterStatus {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    @Test func `a standby gets one member, unless it is created promoted`() {
        var seen = declared()
        #expect(plan(seen).steps == [.allocate(members: 1)])
        seen.spec.standby?.promote = true
        #expect(plan(seen).blockedBy == .standbyRefused)
    }

    @Test func `it is ready, serves nothing, and fetches every five seconds`() {
        let seen = following()
        #expect(plan(seen).steps.isEmpty && plan(seen).jobs.isEmpty)
        #expect(report(seen).standby?.lagSeconds == 2)
        #expect(report(seen).condition(.ready)?.status == .true)
        #expect(report(seen).condition(.available)?.status == .false)
        let message = report(seen).condition(.available)?.message
        #expect(message == "a standby runs no members until it is promoted")
        #expect(plan(following(fetchedAgo: 5)).jobs.map(\.kind) == [.fetching])
        #expect(report(following(fetchedAgo: 400)).condition(.ready)?.reason == "StandbyBehind")
    }

    @Test func `a silent source is lag, which a promotion names and does not wait for`() {
        var seen = following()
        var state = SourceState()
        (state.behindSince, state.problem) = (Self.ago(95), "no heartbeat")
        seen.prepared?.standby?.source = state
        #expect(report(seen).standby?.lagSeconds == 95)
        #expect(report(seen).condition(.ready)?.reason == "StandbyBehind")
        seen.promotionAsked = Self.ago(3)
        #expect(plan(seen).steps == [.rebuild(.promoteStandby(caveat: "no heartbeat"))])
    }

    @Test func `only a stop that was read for the promotion counts`() {
        var seen = following()
        seen.prepared?.standby?.source = SourceState()
        seen.prepared?.standby?.source?.finalRevision = 7
        seen.promotionAsked = Self.ago(1)
        #expect(!seen.hasSourceStoppedCleanly)
        seen.promotionAsked = Self.ago(3)
        #expect(seen.hasSourceStoppedCleanly)
    }

    @Test(arguments: [true, false], [nil, "a store is away"])
    func `a promotion that lost nothing says so, and keeps leases`(isClean: Bool, caveat: String?) {
        var record = following().known
        record.accepted.spec.healing.leases = .revoke
        record.beginPromotion(
            from: Self.point,
            asked: Self.now,
            caveat: caveat,
            afterCleanStop: isClean,
            at: Self.now
        )
        let isLossless = isClean && caveat == nil
        #expect(record.restores?.last?.source.contains("nothing was lost") == isLossless)
        #expect((record.origin?.revokesLeases == nil) == isLossless)
    }

    @Test func `with allMembers it is ready once the others have copies`() {
        var seen = following()
        seen.spec.standby?.allMembers = true
        #expect(plan(seen).steps == [.rebuild(.reserveStandbyCopies)])
        seen = seen.with { $0.reserveSeed(at: Self.now) }
        #expect(plan(seen).steps == [.rebuild(.copyStandby)])
        #expect(report(seen).condition(.ready)?.message.contains("only one member") == true)
        seen.staged?.copies = ["orders-3", "orders-4"]
        #expect(plan(seen).steps.isEmpty && report(seen).condition(.ready)?.status == .true)
        seen.spec.standby?.allMembers = false
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
    }

    @Test func `over its quota it is not ready, but follows and can be promoted`() throws {
        var seen = following(fetchedAgo: 5)
        let quota = seen.spec.storage.quota.bytes
        seen.staged?.size = quota - 1
        #expect(report(seen).condition(.ready)?.status == .true)
        seen.staged?.size = quota
        #expect(report(seen).condition(.ready)?.reason == "NoSpace")
        #expect(report(seen).standby?.message?.contains("spec.storage.quota") == true)
        #expect(plan(seen).jobs.map(\.kind) == [.fetching])
        seen.promotionAsked = Self.ago(6)
        let step = try #require(plan(seen).steps.first)
        var caveat: String?
        if case .rebuild(.promoteStandby(let text)) = step { caveat = text }
        #expect(caveat?.contains("spec.storage.quota") == true)
    }

    @Test func `a promotion waits for no copy`() {
        var seen = following().with { $0.reserveSeed(at: Self.now) }
        seen.spec.standby?.allMembers = true
        seen.promotionAsked = Self.ago(3)
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
        seen.staged?.copies = ["orders-3", "orders-4"]
        #expect(plan(seen).steps == [.rebuild(.promoteStandby(caveat: nil))])
        seen.otherSeedsAbsence = UnavailableReason("its Pod is starting", isTransient: true)
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
    }

    @Test func `a fetch is applied only to the data that it was ordered for`() {
        var seen = following()
        seen.prepared?.standby?.point = Self.point
        seen.prepared?.standby?.point?.revision = 9
        #expect(plan(seen).steps == [.rebuild(.stageStandby(seen.prepared))])
        seen.staged?.at = Self.ago(1)
        #expect(plan(seen).steps.isEmpty)
        seen.staged = nil
        #expect(plan(seen).steps == [.rebuild(.stageStandby(nil))])
    }

    @Test func `a promotion waits for a fetch that was ordered after it`() {
        var seen = following()
        seen.promotionAsked = Self.ago(1)
        #expect(plan(seen).steps.isEmpty && !plan(seen).jobs.isEmpty)
        #expect(report(seen).condition(.ready)?.reason == "StandbyPromoting")
        seen.promotionAsked = Self.ago(3)
        #expect(plan(seen).steps == [.rebuild(.promoteStandby(caveat: nil))])
    }

    @Test func `a promotion gives up on a lost store, but never starts without data`() {
        var seen = following()
        seen.prepared?.standby?.isComplete = false
        seen.prepared?.failure = "no route"
        seen.promotionAsked = Self.ago(29)
        #expect(plan(seen).steps.isEmpty)
        seen.promotionAsked = Self.ago(30)
        let caveat = "later changes may be missing: no route"
        #expect(plan(seen).steps == [.rebuild(.promoteStandby(caveat: caveat))])
        seen.staged?.point = nil
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `only data that a promotion has built is started`() {
        var seen = following()
        seen.members[0].directory = .intact
        #expect(plan(seen).blockedBy == .bootstrapRefused)
        seen = seen.with { record in
            record.beginPromotion(from: Self.point, asked: Self.now, caveat: nil, at: Self.now)
        }
        #expect(plan(seen).steps == [.rebuild(.promoteStandby(caveat: nil))])
    }

    @Test func `removing the field does not start an empty cluster`() {
        var seen = following()
        seen.spec.standby = nil
        #expect(plan(seen).blockedBy == .standbyRefused)
    }

    @Test func `a restore that was declared before the promotion never runs`() {
        var record = following().known
        record.accepted.spec.restore = ClusterSpec.Restore()
        record.accepted.spec.restore?.id = "copied"
        record.beginPromotion(from: Self.point, asked: Self.now, caveat: nil, at: Self.now)
        record.finishPromotion()
        #expect(record.hasRestored("copied") && record.activity.hasBootstrapped)
    }

    @Test func `a restore of a standby is refused in its status, unless the source ran it`() {
        var seen = following()
        seen.spec.restore = ClusterSpec.Restore()
        seen.spec.restore?.id = "copied"
        #expect(report(seen).warnings?.first?.contains("restore copied is refused") == true)
        #expect(report(seen).condition(.ready)?.status == .true)
        seen = seen.with { $0.inheritance = InheritedMetadata(restores: ["copied"]) }
        #expect(report(seen).warnings == nil)
    }

    @Test func `a promotion inherits what the standby has learned of its source`() throws {
        var seen = following()
        var learned = InheritedMetadata(
            restores: ["spring", ClusterRecord.promotionID],
            revision: 1007
        )
        learned.replaces = [TimelineID(uid: "older", incarnation: 3)]
        seen.prepared?.past = learned
        var record = seen.known
        record.apply(plan(seen).facts)
        record.beginPromotion(from: Self.point, asked: Self.now, caveat: nil, at: Self.now)
        record.finishPromotion()
        #expect(record.restores?.map(\.id) == ["spring", ClusterRecord.promotionID])
        let origin = try #require(record.origin)
        #expect(origin.replaces.map(\.description) == ["older-3", "u0-1"])
        // Clients may have seen the source's revision 1007.
        #expect(origin.firstRevision == 1_000_001_007)

        #expect(!record.mayDelete(user: "shop"))
        record.apply([.user(name: "shop", UserRecord()), .user(name: "shop", nil)])
        #expect(record.mayDelete(user: "shop"))
    }
}
