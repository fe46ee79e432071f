import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import DiskIO
import Testing

/// How a standby interprets its source's heartbeats, and how many store requests that takes.
@Suite struct StandbyPollTests {
    private final class Store: ObjectStore {
        let place: String
        var objects: [String: [UInt8]] = [:]
        var listings = 0
        var reads = 0
        var isLocked = false

        init(_ place: String) { self.place = place }

        func list(_ folder: String) -> [StoredObject] {
            listings += 1
            return objects.filter { $0.key.hasPrefix(folder + "/") }.sorted { $0.key < $1.key }.map
            {
                StoredObject(name: $0, size: Int64($1.count), stored: Timestamp(seconds: 1))
            }
        }

        func page(_ request: ListRequest) -> ObjectPage {
            let rest = list(request.folder).filter {
                request.includes($0.name) && $0.name > request.token ?? ""
            }
            return ObjectPage(
                Array(rest.prefix(200)),
                next: rest.count > 200 ? rest[199].name : nil
            )
        }

        func create(_ name: String, _ bytes: [UInt8]) -> CreateResult {
            guard objects[name] == nil else { return .refused }
            objects[name] = bytes
            return .made
        }

        func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
            reads += 1
            guard let bytes = objects[name] else { throw StoreError(.notFound, name) }
            _ = receive(bytes)
        }

        func remove(_ name: String) throws(StoreError) {
            if isLocked { throw StoreError(.denied, name) }
            objects[name] = nil
        }

        func store(_ file: any DiskFile, as name: String, progress: (Int64) -> Void) {}
        func abandonUploads(_ folder: String, before limit: Timestamp) {}
    }

    /// A source with a backup of revision 20, which its standby has loaded.
    private final class Pair {
        let stores: [Store]
        let series: BackupSeries
        var point: StandbyPoint
        /// By the source's wall clock, and the standby's monotonic one.
        var seconds: Int64 = 100_000
        var skew: Int64 = 0
        var state: SourceState?
        var course: StandbySyncPlan?
        private var last: StandbyPoll?
        private var numbers: [Int: Int] = [:]

        init(stores count: Int = 1, schedule: String? = nil) {
            stores = (0..<count).map { Store("store-\($0)") }
            let second = stores.dropFirst().first
            series = BackupSeries(of: ClusterName(name: "orders"), in: stores[0], secondary: second)
            var listed = Histories()
            let base = listed.backup("a-1", 20, at: seconds) { backup in
                backup.resource = schedule.map { text in
                    ["schedule", "backup", "spec"].reduce(FieldTree(.string(text))) {
                        FieldTree(.map([FieldTree.Field($1, $0)]))
                    }
                }
            }
            point = StandbyPoint(base)
            for store in stores {
                let stem = "default/orders/a-1/\(base.name)"
                store.objects["\(stem).json"] = JSON.encode(base, pretty: false)
                store.objects["\(stem).db.zst"] = []
            }
        }

        @discardableResult
        func upload(_ range: ClosedRange<Int64>, to store: Int = 0) -> String {
            var listed = Histories()
            listed.log("a-1", range, at: seconds)
            let name = listed.contents.deltas[0].fileName
            stores[store].objects["default/orders/a-1/\(name)"] = [1]
            return name
        }

        func beat(
            _ state: Heartbeat.State = .logging,
            saved: Int64 = 20,
            naming segment: String? = nil,
            in store: Int = 0,
            _ change: (inout Heartbeat) -> Void = { _ in }
        ) throws {
            var beat = Heartbeat(
                state,
                of: point.timeline,
                saved: saved,
                at: .init(seconds: seconds)
            )
            beat.segments = segment.map { [$0] }
            change(&beat)
            numbers[store] = try series.copies[store].add(beat, after: numbers[store])
        }

        /// Polls every five seconds, as `StandbyJob` does.
        func follow(for duration: Int64 = 5) throws {
            for _ in 0..<duration / 5 {
                seconds += 5
                let now = Timestamp(seconds: seconds + skew)
                var order = StandbyFetchRequest(staged: point, stagedAt: now, asked: now)
                order.uptime = seconds * 1000
                var poll = StandbyPoll(after: last, for: order, in: series, generation: 1)
                try poll.readHeartbeats(for: order, in: series)
                course = try poll.course(for: order, in: series)
                if course == nil {
                    course = try poll.list(for: order, in: series, named: nil).course
                }
                point.revision = course?.segments.last?.last ?? point.revision
                state = poll.sourceState(for: order, at: point)
                last = poll
            }
        }

        var lag: Int64? { state?.behindSince.map { seconds + skew - $0.seconds } }
    }

    @Test
    func `a standby lists the backup store only once a minute, and old heartbeats are pruned`()
        throws
    {
        let pair = Pair()
        try pair.beat()
        try pair.follow()
        (pair.stores[0].listings, pair.stores[0].reads) = (0, 0)
        for revision in Int64(21)...140 {
            try pair.beat(saved: revision, naming: pair.upload(revision...revision))
            try pair.follow(for: 10)
            #expect(pair.point.revision == revision && pair.lag == 10)
        }
        #expect(pair.stores[0].listings == 20)
        #expect(pair.stores[0].reads == 360)
        #expect(try pair.series.heartbeatNumbers(of: "a") == Array(22...121))
    }

    @Test(arguments: [0, -7200, 7200] as [Int64])
    func `a standby's lag grows while its source is silent, even if the clock jumps`(step: Int64)
        throws
    {
        let pair = Pair()
        try pair.beat()
        try pair.follow()
        pair.skew = step
        try pair.follow(for: 95)
        #expect(pair.lag == 100 && pair.state?.problem == nil)
        try pair.follow()
        #expect(pair.lag == 105 && pair.state?.problem?.contains("no heartbeat") == true)
        pair.skew = 0
        try pair.beat()
        try pair.follow()
        #expect(pair.lag == 5 && pair.state?.problem == nil)
    }

    @Test func `a standby cluster's lag counts from when its source last wrote, not from the read`()
        throws
    {
        let pair = Pair()
        try pair.follow(for: 400)
        try pair.beat { $0.time = $0.time.advanced(by: .seconds(-320)) }
        try pair.follow()
        #expect(pair.lag == 325 && pair.state?.problem != nil)
    }

    @Test
    func `a standby's lag drops only once it reaches its source's revision and auth revision`()
        throws
    {
        let pair = Pair()
        func beat(revision: Int64, authRevision: UInt64) throws {
            try pair.beat { beat in
                beat.flushSeconds = 900
                beat.checked = .init(
                    time: beat.time,
                    revision: revision,
                    authRevision: authRevision
                )
            }
            try pair.follow(for: 60)
        }
        try beat(revision: 20, authRevision: 1)
        try beat(revision: 21, authRevision: 1)
        try beat(revision: 21, authRevision: 2)
        #expect(pair.lag == 180 && pair.state?.problem == nil)
        pair.point.revision = 21
        try pair.follow()
        #expect(pair.lag == 125)
        pair.point.authRevision = 2
        try pair.follow()
        #expect(pair.lag == 70)
    }

    @Test
    func `a standby does not report a stopped source's last revision while it lacks auth changes`()
        throws
    {
        let changes: [(inout Heartbeat) -> Void] = [
            { $0.checked = .init(time: $0.time, revision: 20, authRevision: 2) },
            { $0.ledgerNumber = 1 },
        ]
        for change in changes {
            let pair = Pair()
            try pair.beat(.stopped, change)
            try pair.follow()
            #expect(pair.lag != nil && pair.state?.finalRevision == nil)
        }
    }

    @Test(arguments: [false, true])
    func `a standby reports a clean stop whose users no earlier heartbeat has named`(isLate: Bool)
        throws
    {
        let pair = Pair()
        func saveUsers() throws {
            let (ledger, contents) = (UserLedger(names: ["shop"]), try pair.series.contents())
            _ = try pair.series.save(ledger, of: "a", .none, in: contents, own: contents)
        }
        try pair.beat()
        try pair.follow(for: 20)
        if !isLate { try saveUsers() }
        try pair.beat(.stopped) { $0.ledgerNumber = 1 }
        try pair.follow()
        // A replica may get its objects in any order.
        if isLate {
            #expect(pair.state?.finalRevision == nil)
            try saveUsers()
            try pair.follow()
        }
        #expect(pair.state?.finalRevision == 20)
    }

    @Test
    func `thousands of undeletable heartbeats in a locked bucket cost only a few list requests`()
        throws
    {
        let pair = Pair()
        let store = pair.stores[0]
        store.isLocked = true
        for _ in 0..<4000 { try pair.beat() }
        store.objects["default/orders/timelines/a-1"] = []
        store.listings = 0
        let contents = try pair.series.recentContents()
        #expect(contents.notes.heartbeats == ["a": 4000] && contents.backups.count == 1)
        #expect(try pair.series.heartbeatNumbers(of: "a").suffix(100) == ArraySlice(3901...4000))
        try pair.series.pruneHeartbeats(of: "a", before: 4000)
        #expect(store.listings == 7)
        store.isLocked = false
        try pair.series.pruneHeartbeats(of: "a", before: 4000)
        #expect(try pair.series.heartbeatNumbers(of: "a") == Array(3901...4000))
    }

    @Test(arguments: [-7200, 7200] as [Int64])
    func `a new standby reports a problem if the heartbeat's time is far from its own`(skew: Int64)
        throws
    {
        let pair = Pair()
        pair.skew = skew
        try pair.beat()
        try pair.follow()
        #expect(pair.state?.problem != nil)
    }

    @Test func `a standby reports a missing last delta log segment until a new one covers the gap`()
        throws
    {
        let pair = Pair()
        try pair.beat(saved: 22, naming: pair.upload(21...22))
        try pair.follow()
        try pair.beat(saved: 25)
        try pair.follow()
        #expect(pair.course?.warning?.contains("revisions 23 to 25") == true)
        try pair.beat(saved: 30, naming: pair.upload(21...30))
        try pair.follow()
        #expect(pair.point.revision == 30 && pair.course?.warning == nil)
    }

    @Test func `a standby reports a stopped source's final revision until a new heartbeat arrives`()
        throws
    {
        let pair = Pair(stores: 2)
        for store in 0..<2 { try pair.beat(.stopped, in: store) }
        try pair.follow(for: 90)
        #expect(pair.state?.finalRevision == 20 && pair.state?.problem == nil)
        try pair.follow()
        #expect(pair.lag == 95 && pair.state?.problem?.contains("since it stopped") == true)
        try pair.beat(.starting, in: 1)
        try pair.follow(for: 100)
        #expect(pair.state?.finalRevision == nil && pair.state?.problem != nil)
    }

    @Test
    func `a standby reports that its source changed backup stores only once both stores say so`()
        throws
    {
        let pair = Pair(stores: 2)
        try pair.beat(.moved)
        try pair.beat(in: 1)
        try pair.follow()
        #expect(pair.lag == 5 && pair.state?.problem == nil)
        try pair.beat(.moved, in: 1)
        try pair.follow()
        #expect(pair.state?.problem?.contains("spec.standby.store") == true)
    }

    @Test func `a standby skips a heartbeat that a crash has truncated`() throws {
        let pair = Pair()
        try pair.beat()
        try pair.follow()
        pair.stores[0].objects["default/orders/heartbeats/a/000000000002"] = []
        try pair.beat(.stopped)
        try pair.follow()
        #expect(pair.state?.finalRevision == 20)
    }

    @Test func `without heartbeats, a standby's lag is the age of the last backup`() throws {
        let pair = Pair(schedule: "@every 5m")
        try pair.follow(for: 360)
        #expect(pair.lag == 360 && pair.state?.problem == nil)
        try pair.follow(for: 305)
        #expect(pair.state?.problem?.contains("overdue") == true)
    }

    @Test
    func `without heartbeats, a standby finds a new delta log segment in a store that lagged`()
        throws
    {
        let pair = Pair(stores: 2)
        pair.upload(5...10)
        pair.upload(11...20, to: 1)
        try pair.follow()
        pair.upload(11...25)
        try pair.follow()
        #expect(pair.point.revision == 25)
    }
}
