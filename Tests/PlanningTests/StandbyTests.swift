import ClusterAPI
import ClusterModel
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

    private static func source(heardAgo seconds: Int64, interval: Int64? = 70) -> SourceState {
        var state = SourceState()
        (state.behindSince, state.lastWord) = (ago(seconds), ago(seconds))
        state.intervalSeconds = interval
        return state
    }

    private func caveats(_ seen: Observation) -> [Caveat.Kind]? {
        StandbyView(seen)?.promotionReport.caveats.map(\.kind)
    }

    private func declared() -> Observation {
        var seen = Orders.fresh()
        seen.spec.standby = ClusterSpec.Standby()
        seen.spec.standby?.cluster = "prod/orders"
        return seen
    }

    /// A standby with data, whose last fetch began this many seconds ago and found nothing new.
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
        prepared.standby?.source = Self.source(heardAgo: seconds)
        seen.prepared = prepared
        return seen
    }

    private func report(_ seen: Observation) -> ClusterStatus {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    @Test func `a new standby gets one member, and is refused if standby.promote is already set`() {
        var seen = declared()
        #expect(plan(seen).steps == [.allocate(members: 1)])
        seen.spec.standby?.promote = true
        #expect(plan(seen).blockedBy == .standbyRefused)
    }

    @Test func `a standby is Ready but not Available, and fetches from the backup store every 5 s`()
    {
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

    @Test
    func `a standby with no heartbeat from its source reports lag, and warns when promoted`() {
        var seen = following()
        var state = SourceState()
        (state.behindSince, state.problem) = (Self.ago(95), "no heartbeat")
        seen.prepared?.standby?.source = state
        #expect(report(seen).standby?.lagSeconds == 95)
        #expect(report(seen).condition(.ready)?.reason == "StandbyBehind")
        seen.promotionAsked = Self.ago(3)
        #expect(plan(seen).steps == [.rebuild(.promoteStandby)])
        #expect(caveats(seen) == [.silentSource])
    }

    @Test(
        arguments: [
            (100, 70, true), (101, 70, false), (80_000, 172_800, true), (80_000, nil, true),
        ]
            as [(Int64, Int64?, Bool)]
    )
    func `the lag at which a standby is not Ready depends on its source's heartbeat interval`(
        lag: Int64,
        interval: Int64?,
        isReady: Bool
    ) {
        var seen = following()
        seen.prepared?.standby?.source = Self.source(heardAgo: lag, interval: interval)
        #expect(report(seen).standby?.lagSeconds == lag)
        #expect((report(seen).condition(.ready)?.status == .true) == isReady)
    }

    @Test
    func `a source's heartbeat reduces a standby's lag only once the fetched data is applied`() {
        var seen = following()
        var next = Self.point
        next.revision = 9
        seen.prepared?.standby?.point = next
        seen.prepared?.standby?.order.source = Self.source(heardAgo: 50)
        #expect(report(seen).standby?.lagSeconds == 50)
        seen.staged?.point = next
        #expect(report(seen).standby?.lagSeconds == 2)
    }

    @Test
    func `a standby's promotion is reported as lossless only if the source just stopped cleanly`() {
        func isLossless(stoppedAgo stop: Int64, askedAgo asked: Int64) -> Bool? {
            var seen = following()
            seen.prepared?.standby?.source = Self.source(heardAgo: stop, interval: 60)
            seen.prepared?.standby?.source?.finalRevision = 7
            let message = report(seen).standby?.message ?? ""
            #expect(message.contains("stopped cleanly") == (stop <= 90))
            seen.promotionAsked = Self.ago(asked)
            return StandbyView(seen)?.promotionReport.isLossless
        }
        #expect(isLossless(stoppedAgo: 90, askedAgo: 3) == true)
        #expect(isLossless(stoppedAgo: 91, askedAgo: 3) == false)
        #expect(isLossless(stoppedAgo: 10, askedAgo: 1) == false)
    }

    @Test(arguments: [true, false], [nil, .unreadStore, .sourceNotTold] as [Caveat.Kind?])
    func `a lossless promotion of a standby is reported as such, and keeps leases`(
        isClean: Bool,
        caveat: Caveat.Kind?
    ) {
        var record = following().known
        record.accepted.spec.healing.leases = .revoke
        var report = PromotionReport()
        (report.hasFreshStop, report.caveats) = (isClean, caveat.map { [Caveat($0, "x")] } ?? [])
        record.beginPromotion(from: Self.point, asked: Self.now, report, at: Self.now)
        let isLossless = isClean && caveat != .unreadStore
        #expect(record.restores?.last?.source.contains("nothing was lost") == isLossless)
        #expect((record.origin?.revokesLeases == nil) == isLossless)
    }

    @Test func `a standby's promotion records its revision and the age of the last heartbeat`()
        throws
    {
        var seen = following()
        seen.prepared?.standby?.source = Self.source(heardAgo: 45)
        seen.promotionAsked = Self.ago(3)
        var record = seen.known
        let report = try #require(StandbyView(seen)).promotionReport
        record.beginPromotion(from: Self.point, asked: Self.now, report, at: Self.now)
        let text = try #require(record.restores?.last?.source)
        #expect(text.contains("has revision 7") && text.contains("\(Self.ago(45)), 45s before"))
    }

    @Test func `a standby with allMembers is Ready once every member has a copy of the data`() {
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

    @Test func `a standby over its quota is not Ready, but keeps following and can be promoted`() {
        var seen = following(fetchedAgo: 5)
        let quota = seen.spec.storage.quota.bytes
        seen.staged?.size = quota - 1
        #expect(report(seen).condition(.ready)?.status == .true)
        seen.staged?.size = quota
        #expect(report(seen).condition(.ready)?.reason == "NoSpace")
        #expect(report(seen).standby?.message?.contains("spec.storage.quota") == true)
        #expect(plan(seen).jobs.map(\.kind) == [.fetching])
        seen.promotionAsked = Self.ago(6)
        #expect(plan(seen).steps == [.rebuild(.promoteStandby)] && caveats(seen) == [.overQuota])
    }

    @Test func `promoting a standby does not wait until its data is copied to all of its members`()
    {
        var seen = following().with { $0.reserveSeed(at: Self.now) }
        seen.spec.standby?.allMembers = true
        seen.promotionAsked = Self.ago(3)
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
        seen.staged?.copies = ["orders-3", "orders-4"]
        #expect(plan(seen).steps == [.rebuild(.promoteStandby)])
        seen.otherSeedsAbsence = UnavailableReason("its Pod is starting", isTransient: true)
        #expect(plan(seen).steps == [.rebuild(.keepOneSeed)])
    }

    @Test
    func `a standby does not apply fetched changes if its local data changed during the fetch`() {
        var seen = following()
        seen.prepared?.standby?.point = Self.point
        seen.prepared?.standby?.point?.revision = 9
        #expect(plan(seen).steps == [.rebuild(.stageStandby(seen.prepared))])
        seen.staged?.at = Self.ago(1)
        #expect(plan(seen).steps.isEmpty)
        seen.staged = nil
        #expect(plan(seen).steps == [.rebuild(.stageStandby(nil))])
    }

    @Test
    func `a standby is promoted only after a backup fetch that began after the promotion request`()
    {
        var seen = following()
        seen.promotionAsked = Self.ago(1)
        #expect(plan(seen).steps.isEmpty && !plan(seen).jobs.isEmpty)
        #expect(report(seen).condition(.ready)?.reason == "StandbyPromoting")
        seen.promotionAsked = Self.ago(3)
        #expect(plan(seen).steps == [.rebuild(.promoteStandby)])
    }

    @Test
    func `a standby with data is promoted after 30 seconds if the backup store is unreachable`() {
        var seen = following()
        seen.prepared?.standby?.isComplete = false
        seen.prepared?.failure = "no route"
        seen.promotionAsked = Self.ago(29)
        #expect(plan(seen).steps.isEmpty)
        seen.promotionAsked = Self.ago(30)
        #expect(plan(seen).steps == [.rebuild(.promoteStandby)] && caveats(seen) == [.notCaughtUp])
        #expect(plan(seen).reason.contains("later changes may be missing: no route"))
        seen.staged?.point = nil
        #expect(plan(seen).steps.isEmpty)
    }

    @Test
    func `a standby refuses to bootstrap over existing member data unless it is being promoted`() {
        var seen = following()
        seen.members[0].directory = .intact
        #expect(plan(seen).blockedBy == .bootstrapRefused)
        seen = seen.with { record in
            record.beginPromotion(
                from: Self.point,
                asked: Self.now,
                PromotionReport(),
                at: Self.now
            )
        }
        #expect(plan(seen).steps == [.rebuild(.promoteStandby)])
    }

    @Test func `a started cluster is not told to remove a spec.standby that holds keys`() {
        var seen = Orders.healthy()
        seen.spec.standby = ClusterSpec.Standby()
        seen.spec.standby?.keyFile = "/keys"
        let messages: String = report(seen).conditions.map(\.message).joined()
        #expect(messages.contains("set spec.standby.promote to true"))
        #expect(!messages.contains("remove it"))
    }

    @Test func `removing spec.standby does not start an empty cluster`() {
        var seen = following()
        seen.spec.standby = nil
        #expect(plan(seen).blockedBy == .standbyRefused)
    }

    @Test func `a restore that was declared before a standby's promotion never runs`() {
        var record = following().known
        record.accepted.spec.restore = ClusterSpec.Restore()
        record.accepted.spec.restore?.id = "copied"
        record.beginPromotion(from: Self.point, asked: Self.now, PromotionReport(), at: Self.now)
        record.finishPromotion()
        #expect(record.hasRestored("copied") && record.activity.hasBootstrapped)
    }

    @Test
    func `spec.restore on a standby is refused with a warning, unless the source cluster ran it`() {
        var seen = following()
        seen.spec.restore = ClusterSpec.Restore()
        seen.spec.restore?.id = "copied"
        #expect(report(seen).warnings?.first?.contains("restore copied is refused") == true)
        #expect(report(seen).condition(.ready)?.status == .true)
        seen = seen.with { $0.inheritance = InheritedMetadata(restores: ["copied"]) }
        #expect(report(seen).warnings == nil)
    }

    @Test
    func `a promoted standby inherits its source's restore history and starts above its revision`()
        throws
    {
        var seen = following()
        var learned = InheritedMetadata(
            restores: ["spring", ClusterRecord.promotionID],
            revision: 1007
        )
        learned.replaces = [TimelineID(uid: "older", incarnation: 3)]
        seen.prepared?.past = learned
        var record = seen.known
        record.apply(plan(seen).facts)
        record.beginPromotion(from: Self.point, asked: Self.now, PromotionReport(), at: Self.now)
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
