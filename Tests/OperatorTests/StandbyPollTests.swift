import Adapters
import Backup
import BackupJobs
import ClusterAPI
import DiskIO
import Planning
import Testing

/// What a standby makes of its source's heartbeats, and what that costs.
@Suite struct StandbyPollTests {
    private final class Store: ObjectStore {
        let place: String
        var objects: [String: [UInt8]] = [:]
        var listings = 0
        var reads = 0

        init(_ place: String) { self.place = place }

        func list(_ folder: String) -> [StoredObject] {
            listings += 1
            return objects.filter { $0.key.hasPrefix(folder + "/") }.sorted { $0.key < $1.key }.map
            {
                StoredObject(name: $0, size: Int64($1.count), stored: Timestamp(seconds: 1))
            }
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

        func remove(_ name: String) { objects[name] = nil }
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
            in store: Int = 0
        ) throws {
            var beat = Heartbeat(
                state,
                of: point.timeline,
                saved: saved,
                at: .init(seconds: seconds)
            )
            beat.segments = segment.map { [$0] }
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
                (state, last) = (poll.sourceState(for: order), poll)
                point.revision = course?.segments.last?.last ?? point.revision
            }
        }
    }

    @Test func `a busy source costs its standby one listing a minute, and is pruned`() throws {
        let pair = Pair()
        try pair.beat()
        try pair.follow()
        (pair.stores[0].listings, pair.stores[0].reads) = (0, 0)
        for revision in Int64(21)...140 {
            try pair.beat(saved: revision, naming: pair.upload(revision...revision))
            try pair.follow(for: 10)
            #expect(pair.point.revision == revision && pair.state == SourceState())
        }
        #expect(pair.stores[0].listings == 20)
        #expect(pair.stores[0].reads == 360)
        #expect(try pair.series.heartbeatNumbers(of: "a") == Array(22...121))
    }

    @Test(arguments: [0, -7200, 7200] as [Int64])
    func `silence is lag, however the clock steps`(step: Int64) throws {
        let pair = Pair()
        try pair.beat()
        try pair.follow()
        pair.skew = step
        try pair.follow(for: 85)
        #expect(pair.state == SourceState())
        try pair.follow()
        #expect(pair.state?.problem?.contains("no heartbeat") == true)
        #expect(pair.state?.behindSince?.seconds == pair.seconds + step - 95)
        try pair.beat()
        try pair.follow()
        #expect(pair.state == SourceState())
    }

    @Test(arguments: [-7200, 7200] as [Int64])
    func `a new standby trusts no heartbeat of another time`(skew: Int64) throws {
        let pair = Pair()
        pair.skew = skew
        try pair.beat()
        try pair.follow()
        #expect(pair.state?.problem != nil)
    }

    @Test func `a lost last segment is a gap, and its replacement is found at once`() throws {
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

    @Test func `a stop holds until either store says otherwise`() throws {
        let pair = Pair(stores: 2)
        for store in 0..<2 { try pair.beat(.stopped, in: store) }
        try pair.follow(for: 600)
        #expect(pair.state?.finalRevision == 20 && pair.state?.problem == nil)
        try pair.beat(.starting, in: 1)
        try pair.follow(for: 100)
        #expect(pair.state?.finalRevision == nil && pair.state?.problem != nil)
    }

    @Test func `a move counts once the source has left both stores`() throws {
        let pair = Pair(stores: 2)
        try pair.beat(.moved)
        try pair.beat(in: 1)
        try pair.follow()
        #expect(pair.state == SourceState())
        try pair.beat(.moved, in: 1)
        try pair.follow()
        #expect(pair.state?.problem?.contains("spec.standby.store") == true)
    }

    @Test func `a heartbeat that a crash has cut off is passed over`() throws {
        let pair = Pair()
        try pair.beat()
        try pair.follow()
        pair.stores[0].objects["default/orders/heartbeats/a/000000000002"] = []
        try pair.beat(.stopped)
        try pair.follow()
        #expect(pair.state?.finalRevision == 20)
    }

    @Test func `without heartbeats, overdue backups are lag`() throws {
        let pair = Pair(schedule: "@every 5m")
        try pair.follow(for: 360)
        #expect(pair.state == SourceState())
        try pair.follow(for: 305)
        #expect(pair.state?.problem?.contains("overdue") == true)
    }

    @Test func `without heartbeats, a segment is found in the store that was behind`() throws {
        let pair = Pair(stores: 2)
        pair.upload(5...10)
        pair.upload(11...20, to: 1)
        try pair.follow()
        pair.upload(11...25)
        try pair.follow()
        #expect(pair.point.revision == 25)
    }
}
