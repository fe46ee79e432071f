import Backup
import BackupJobs
import ClusterAPI
import DiskIO
import EtcdProto
import FoundationEssentials
import HTTPClient
import StorageDoubles
import TestKit
import Testing

/// Fetching segments ahead, from the mocks of the three clouds.
@Suite(.serialized) struct ReadAheadTests {
    private static let clouds = ["s3", "azure", "gcs"]

    private struct Log {
        let server: CloudStoreServer
        let open: () -> any ObjectStore
        let pauses: () -> [Duration]
        var segments: [DeltaObject] = []

        func name(_ index: Int) -> String {
            "\(orders.namespace)/\(orders.name)/u1-1/\(segments[index].fileName)"
        }

        /// The revisions that were delivered, and the error that ended the reading.
        func read(from store: (any ObjectStore)? = nil, or second: (any ObjectStore)? = nil) -> (
            revisions: [Int64], error: StoreError?
        ) {
            let series = BackupSeries(of: orders, in: store ?? open(), secondary: second)
            let reader = series.readingAhead(segments)
            var revisions: [Int64] = []
            do throws(StoreError) {
                for segment in segments { revisions.append(try reader.delta(segment, .none).last) }
            } catch {
                return (revisions, error)
            }
            return (revisions, nil)
        }

        func gets() async throws -> Int {
            try await server.inject().count { $0.hasPrefix("GET") && $0.contains("delta-") }
        }
    }

    private let all: [Int64] = Array(1...100)

    private func with(_ cloud: String, _ body: (Log) async throws -> Void) async throws {
        func run(_ empty: Log) async throws {
            var log = empty
            let series = BackupSeries(of: orders, in: log.open())
            for revision in all {
                var delta = Delta()
                (delta.first, delta.last) = (revision, revision)
                try series.add(delta)
            }
            log.segments = try series.contents().deltas
            try await log.server.inject()
            try await body(log)
        }
        if let service = CloudStoreServer.Service(rawValue: cloud) {
            return try await CloudStores.with(service) { stores in
                try await run(Log(server: stores.server, open: { stores.open() }) { stores.pauses })
            }
        }
        try await CloudStoreServer.with(mock: cloud) { server in
            var pauses: [Duration] = []
            let keys = ["AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"]
            let open = {
                S3Store(
                    .init(bucket: "backups", prefix: "", region: "us-east-1", endpoint: server.url),
                    S3Credentials(file: nil, variable: { keys[$0] }, now: { noon }),
                    pause: { pauses.append($0) }
                )
            }
            try await run(Log(server: server, open: open) { pauses })
        }
    }

    @Test(arguments: clouds)
    func `reordered responses are delivered in order, from reused connections`(cloud: String)
        async throws
    {
        try await with(cloud) { log in
            try await log.server.inject(["jitter": 40])
            #expect(log.read().revisions == all)
            #expect(try await log.gets() == all.count)
            // The delay is long, so that the requests overlap on a busy machine too.
            try await log.server.inject(["jitter": 0, "delay": 300])
            #expect(log.read().revisions == all)
            let load = try await log.server.inject(["show": "load"]).compactMap { Int($0) }
            #expect((20...ReadAheadStore.maxRequests).contains(load[0]))
            #expect(load[1] <= ReadAheadStore.maxRequests + 3)
        }
    }

    @Test(arguments: clouds)
    func `throttled requests share one pause, and broken ones resume`(cloud: String) async throws {
        try await with(cloud) { log in
            try await log.server.inject(["after": 10, "throttle": 5])
            #expect(log.read().revisions == all)
            #expect((1...5).contains(log.pauses().count { $0 == .seconds(7) }))
            try await log.server.inject(["cut": 3, "uncut": 10])
            #expect(log.read().revisions == all)
        }
    }

    @Test(arguments: clouds)
    func `a store that keeps refusing fails after the usual attempts`(cloud: String) async throws {
        try await with(cloud) { log in
            try await log.server.inject(["after": 40, "throttle": 1000])
            let (revisions, error) = log.read()
            #expect(revisions == Array(all.prefix(revisions.count)) && revisions.count <= 40)
            #expect(log.pauses().count == 5)
            let plain = #expect(throws: StoreError.self) {
                try BackupSeries(of: orders, in: log.open()).fetch(
                    log.segments[revisions.count],
                    .none
                )
            }
            #expect(error?.kind == .unavailable && error == plain)
        }
    }

    @Test(arguments: clouds)
    func `a hung request is repeated, or abandoned if the job ends before it`(cloud: String)
        async throws
    {
        try await with(cloud) { log in
            try await log.server.inject(["hang": log.segments[20].fileName, "for": 3600])
            #expect(log.read().revisions == all)
            let hang: [String: Any] = ["hang": log.segments[20].fileName, "for": 3600]
            try await log.server.inject(hang.merging(["remove": [log.name(15)]]) { $1 })
            #expect(log.read().revisions == Array(all.prefix(15)))
        }
    }

    @Test(arguments: [1, 16])
    func `a server that queues connections over its limit does not stall the reading`(limit: Int)
        async throws
    {
        try await with("s3") { log in
            try await log.server.inject(["connections": limit, "delay": 5])
            let store = log.open()
            #expect(log.read(from: store).revisions == all)
            #expect(try store.list("other").isEmpty && log.pauses().isEmpty)
        }
    }

    @Test(arguments: clouds, [false, true])
    func `a missing or damaged segment ends the reading, unless the second store has it`(
        cloud: String,
        isDamaged: Bool
    ) async throws {
        try await with(cloud) { log in
            let second = try FolderStore("/second", on: MemoryDisk())
            let store = log.open()
            for index in 50..<60 {
                _ = try second.create(log.name(index), try store.read(log.name(index), atMost: 999))
            }
            try await log.server.inject([isDamaged ? "add" : "remove": [log.name(50)]])
            let (revisions, error) = log.read()
            #expect(revisions == Array(all.prefix(50)))
            let plain = #expect(throws: StoreError.self) {
                try BackupSeries(of: orders, in: store).fetch(log.segments[50], .none)
            }
            #expect(error == plain && error?.kind == (isDamaged ? .damaged : .notFound))
            nonisolated(unsafe) let first = store
            let timed = TimedStore(place: "first", timeout: .seconds(600)) { unsafe first }
            #expect(log.read(from: timed, or: second).revisions == all)
        }
    }

    @Test func `a silent server times out a request that is read ahead`() async throws {
        let server = try await ScriptedServer { .init(body: [1], isSilent: $0.uri == "/silent") }
        defer { Task { await server.close() } }
        var settings = HTTPConnection.Configuration()
        (settings.stallTimeout, settings.usesProxy) = (.seconds(1), false)
        let multi = HTTPMulti(settings, maxIdle: 2)
        let silent = try multi.start(HTTPRequest(.get, server.address + "/silent"), limit: 1)
        let error = #expect(throws: HTTPError.self) {
            try silent.wait(patience: .seconds(600)).result.get()
        }
        #expect(error?.kind == .timeout)
        let late = try multi.start(HTTPRequest(.get, server.address + "/silent"), limit: 1)
        let canceled = #expect(throws: HTTPError.self) {
            try late.wait(patience: .zero).result.get()
        }
        #expect(canceled?.kind == .canceled)
        let next = try multi.start(HTTPRequest(.get, server.address), limit: 1)
        #expect(next.wait(patience: .seconds(600)).body == [1])
    }
}

/// The size of the window.
@Suite struct ReadAheadWindowTests {
    private final class Store: ObjectStore {
        final class Read: StartedRead {
            let store: Store
            let index: Int
            let bytes: Int

            init(_ store: Store, _ index: Int, _ bytes: Int) {
                (self.store, self.index, self.bytes) = (store, index, bytes)
                (store.requests, store.bytes) = (store.requests + 1, store.bytes + bytes)
            }

            deinit { (store.requests, store.bytes) = (store.requests - 1, store.bytes - bytes) }

            func finish(_ receive: ([UInt8]) -> Bool) -> Bool {
                store.windows[index] = (store.requests, store.bytes)
                return store.throttled.contains(index)
            }
        }

        let place = "test"
        var (requests, bytes) = (0, 0)
        var throttled: Range<Int> = 0..<0
        /// What was in progress when each started read was finished.
        var windows: [Int: (requests: Int, bytes: Int)] = [:]

        func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
            Read(self, Int(name) ?? 0, limit)
        }

        func read(_ name: String, _ receive: ([UInt8]) -> Bool) {}
        func list(_ folder: String) -> [StoredObject] { [] }
        func store(_ file: any DiskFile, as name: String, progress: (Int64) -> Void) {}
        func create(_ name: String, _ bytes: [UInt8]) -> CreateResult { .refused }
        func remove(_ name: String) {}
        func abandonUploads(_ folder: String, before limit: Timestamp) {}
    }

    private let store = Store()

    private func read(_ sizes: [Int]) throws {
        let reader = ReadAheadStore(store, count: sizes.count) { ("\($0)", sizes[$0]) }
        for index in sizes.indices { try reader.read("\(index)") { _ in true } }
    }

    @Test func `the window is bounded in bytes, and a large object is read alone`() throws {
        try read([Int](repeating: 1 << 20, count: 10) + [8 << 20, 1, 1])
        #expect(store.windows.values.map(\.bytes).max() == ReadAheadStore.maxBytes)
        #expect(store.windows[10] == nil && store.windows[11]?.requests == 2)
    }

    @Test func `throttling halves the window once for a burst, and it then grows again`() throws {
        store.throttled = 10..<40
        try read([Int](repeating: 1, count: 1000))
        #expect([9, 40, 400, 900].map { store.windows[$0]?.requests } == [32, 16, 31, 32])
    }

    @Test func `lasting throttling ends the reading ahead`() throws {
        store.throttled = 0..<200
        try read([Int](repeating: 1, count: 200))
        #expect(store.windows[30] != nil && store.windows[100] == nil)
    }
}
