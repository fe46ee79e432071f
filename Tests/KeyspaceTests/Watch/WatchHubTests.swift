import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Watch responses, case by case. The cases come from etcd's behavior and its past bugs.
@Suite struct WatchHubTests {
    /// A keyspace with a watch hub, whose replies are rendered as text.
    private struct World {
        var driver: Driver
        let hub: WatchHub
        let stream: WatchStreamID

        init(_ backend: any Backend = MemoryBackend(), limits: WatchHub.Limits = .init()) throws {
            driver = try Driver(backend)
            hub = WatchHub(revision: driver.keyspace.revision, limits: limits)
            stream = hub.openStream()
        }

        mutating func apply(_ change: (inout Driver) -> Outcome) {
            let outcome = change(&driver)
            hub.publish([outcome.changes], driver.keyspace)
        }

        mutating func put(_ keys: String...) {
            for key in keys { apply { $0.put(key, key) } }
        }

        mutating func delete(_ key: String, _ end: String = "") {
            let request = DeleteRangeRequest.with {
                $0.key = bytes(key)
                $0.rangeEnd = bytes(end)
            }
            apply { $0.delete(request) }
        }

        func watch(_ key: String, _ change: (inout WatchCreateRequest) -> Void = { _ in }) {
            var request = WatchCreateRequest()
            request.key = bytes(key)
            change(&request)
            hub.create(Watch(request), on: stream)
        }

        func catchUp() {
            while hub.isBehind { hub.catchUp(driver.keyspace) }
        }

        func replies() -> [String] { hub.takeReplies().map(text) }

        /// Such as `0 @5: put a 4.0, del b 4.1 (was 3)`.
        private func text(_ reply: WatchReply) -> String {
            let head = "\(reply.watch) @\(reply.revision): "
            switch reply.content {
            case .created: return head + "created"
            case .refused(let reason): return head + "refused \(reason)"
            case .canceled: return head + "canceled"
            case .compacted(let revision): return head + "compacted \(revision)"
            case .progress: return head + "progress"
            case .events(let events):
                return head + events.list.map(text).joined(separator: ", ")
            }
        }

        private func text(_ event: WatchEvent) -> String {
            let key = Record(event.keyValue).map { String(decoding: $0.key, as: UTF8.self) }
            let previous = event.previous.flatMap { Record($0)?.modRevision }
            return "\(event.isDeletion ? "del" : "put") \(key ?? "?") \(event.revision)"
                + (previous.map { " (was \($0))" } ?? "")
        }
    }

    @Test
    func `a watch gets its created response first, then the events of each transaction`() throws {
        var world = try World()
        world.put("a")
        world.watch("a")
        world.watch("a") { $0.rangeEnd = bytes("c") }
        world.put("a", "b", "c")
        world.delete("a", "c")
        #expect(
            world.replies() == [
                "0 @2: created", "1 @2: created", "0 @3: put a 3.0", "1 @3: put a 3.0",
                "1 @4: put b 4.0", "0 @6: del a 6.0", "1 @6: del a 6.0, del b 6.1",
            ]
        )
    }

    @Test
    func `transactions that reach the watchers in one batch share one watch response`() throws {
        var world = try World()
        world.watch("a")
        world.watch("b")
        world.watch("a") { $0.startRevision = 4 }
        _ = world.replies()
        let keys = ["a", "b", "a", "c"]
        let transactions = keys.map { world.driver.put($0).changes }
        world.hub.publish(transactions, world.driver.keyspace)
        #expect(
            world.replies() == ["2 @4: put a 4.0", "0 @4: put a 2.0, put a 4.0", "1 @3: put b 3.0"]
        )
    }

    @Test(arguments: [false, true])
    func `a watch whose previous values would not fit is canceled after the revisions before`(
        catchesUp: Bool
    ) throws {
        var limits = WatchHub.Limits()
        limits.previousBytes = 2_000
        var world = try World(limits: limits)
        for key in ["a", "b", "c", "d"] {
            world.apply { $0.put(key, String(repeating: "v", count: 900)) }
        }
        func watch() {
            for wantsPrevious in [true, false] {
                world.watch("a") {
                    ($0.rangeEnd, $0.prevKv, $0.startRevision) = (bytes("z"), wantsPrevious, 6)
                }
            }
        }
        if !catchesUp { watch() }
        world.delete("a")
        world.delete("a", "z")
        if catchesUp { watch() }
        world.catchUp()
        let replies = world.replies().filter { !$0.hasSuffix("created") }
        let canceled = replies.filter { $0.hasPrefix("0 ") }.map { $0.drop { $0 != ":" } }
        #expect(canceled == [": del a 6.0 (was 2)", ": compacted 8"])
        #expect(replies.last { $0.hasPrefix("1 ") }?.hasSuffix("del c 7.1, del d 7.2") == true)
    }

    @Test func `previous values cut a slice of history short, and none is skipped`() throws {
        var limits = WatchHub.Limits()
        limits.sliceBytes = 500
        var world = try World(limits: limits)
        for key in ["a", "b"] { world.apply { $0.put(key, String(repeating: "v", count: 900)) } }
        for key in ["a", "b"] { world.delete(key) }
        world.watch("a") { ($0.rangeEnd, $0.prevKv, $0.startRevision) = (bytes("z"), true, 4) }
        world.catchUp()
        let expected = ["0 @5: created", "0 @5: del a 4.0 (was 2)", "0 @5: del b 5.0 (was 3)"]
        #expect(world.replies() == expected)
    }

    @Test func `a deletion whose values would not fit is applied, and reaches watchers`() throws {
        var world = try World()
        world.driver.keyspace.mostHeldBytes = 1_000
        for key in ["a", "b", "c"] {
            world.apply { $0.put(key, String(repeating: "v", count: 900)) }
        }
        world.watch("c")
        let request = DeleteRangeRequest.with {
            ($0.key, $0.rangeEnd, $0.prevKv) = (bytes("a"), bytes("z"), true)
        }
        world.apply { driver in
            let outcome = driver.delete(request)
            #expect(outcome.isResponseCut)
            return outcome
        }
        #expect(world.replies().last == "0 @5: del c 5.2")
    }

    @Test func `previous values count toward the size limit of a watch response`() throws {
        var limits = WatchHub.Limits()
        limits.batchBytes = 1_000
        var world = try World(limits: limits)
        let keys = ["a", "b", "c"]
        for key in keys { world.apply { $0.put(key, String(repeating: "x", count: 600)) } }
        world.watch("a") {
            $0.rangeEnd = bytes("z")
            $0.prevKv = true
        }
        _ = world.replies()
        let transactions = keys.map { world.driver.delete($0).changes }
        world.hub.publish(transactions, world.driver.keyspace)
        #expect(
            world.replies() == [
                "0 @6: del a 5.0 (was 2), del b 6.0 (was 3)", "0 @7: del c 7.0 (was 4)",
            ]
        )
    }

    @Test
    func `a watch from a past revision gets the history, then live events, with no gap`() throws {
        var world = try World()
        world.put("a", "b", "a")
        world.watch("a") { $0.startRevision = 2 }
        world.put("a")
        #expect(world.replies() == ["0 @4: created"])
        world.catchUp()
        world.put("a")
        #expect(
            world.replies() == ["0 @5: put a 2.0, put a 4.0, put a 5.0", "0 @6: put a 6.0"]
        )
    }

    @Test func `a watch from a future revision sees nothing older`() throws {
        var world = try World()
        world.put("a")
        world.watch("a") { $0.startRevision = 5 }
        world.put("a", "a")
        world.hub.requestProgress(on: world.stream)
        #expect(world.replies() == ["0 @2: created"])
        world.put("a", "a")
        world.hub.requestProgress(on: world.stream)
        #expect(world.replies() == ["0 @5: put a 5.0", "0 @6: put a 6.0", "-1 @6: progress"])
    }

    @Test
    func `a watch from a future revision gets no earlier events when a snapshot is installed`()
        throws
    {
        var world = try World()
        world.watch("a") { $0.startRevision = 6 }
        world.watch("a")
        for _ in 0..<3 { _ = world.driver.put("a") }
        world.hub.restore(world.driver.keyspace)
        world.catchUp()
        world.put("a", "a")
        #expect(
            world.replies() == [
                "0 @1: created", "1 @1: created", "1 @4: put a 2.0, put a 3.0, put a 4.0",
                "1 @5: put a 5.0", "1 @6: put a 6.0", "0 @6: put a 6.0",
            ]
        )
    }

    @Test(arguments: [true, false])
    func `a deletion at the compacted revision is still delivered`(inMemory: Bool) throws {
        let directory = inMemory ? nil : try TemporaryDirectory("watch-tombstone")
        defer { directory?.remove() }
        let store = Store(directory: directory?.path)
        var world = try World(store.open())
        world.put("a")
        world.delete("a")
        world.put("b")
        _ = world.driver.compact(3)
        try world.driver.finishCompaction()
        try world.driver.flush()
        world.watch("a") { $0.startRevision = 3 }
        world.catchUp()
        #expect(world.replies() == ["0 @4: created", "0 @4: del a 3.0"])
        // And after a restart.
        let again = try World(store.open())
        again.watch("a") { $0.startRevision = 3 }
        again.catchUp()
        #expect(again.replies() == ["0 @4: created", "0 @4: del a 3.0"])
    }

    @Test func `a watch from a compacted revision is created and then canceled`() throws {
        var world = try World()
        world.put("a", "a", "a")
        _ = world.driver.compact(3)
        world.watch("a") { $0.startRevision = 2 }
        world.watch("a") { $0.startRevision = 3 }
        world.catchUp()
        #expect(
            world.replies() == [
                "0 @4: created", "1 @4: created", "0 @0: compacted 3",
                "1 @4: put a 3.0, put a 4.0",
            ]
        )
        // Until the client cancels it, the watch keeps its ID and blocks the stream's progress
        // reports.
        world.watch("b") { $0.watchID = 0 }
        world.hub.requestProgress(on: world.stream)
        world.hub.cancel(0, on: world.stream)
        world.hub.requestProgress(on: world.stream)
        #expect(world.replies() == ["2 @4: created", "0 @4: canceled", "-1 @4: progress"])
    }

    @Test
    func `a slow watch gets each event once, and no progress notification ahead of its events`()
        throws
    {
        var limits = WatchHub.Limits()
        limits.streamBytes = 200
        var world = try World(limits: limits)
        world.watch("a") { $0.progressNotify = true }
        world.put("a", "a", "a", "a", "a")
        world.hub.requestProgress(on: world.stream)
        world.hub.reportProgress(on: world.stream)
        // Two events fit into the stream's budget. Then the watch waits.
        #expect(world.replies() == ["0 @1: created", "0 @2: put a 2.0", "0 @3: put a 3.0"])
        world.catchUp()
        #expect(world.replies() == [])
        world.hub.queued(0, on: world.stream)
        world.hub.requestProgress(on: world.stream)
        #expect(world.replies() == [])
        world.put("a")
        world.catchUp()
        world.hub.requestProgress(on: world.stream)
        world.hub.queued(0, on: world.stream)
        world.put("a")
        #expect(
            world.replies() == [
                "0 @7: put a 4.0, put a 5.0, put a 6.0, put a 7.0", "-1 @7: progress",
                "0 @8: put a 8.0",
            ]
        )
    }

    @Test
    func `a watch stream may exceed its buffer, up to a limit, to send one event to many watches`()
        throws
    {
        var limits = WatchHub.Limits()
        limits.streamBytes = 50
        limits.sharingFactor = 4
        var world = try World(limits: limits)
        for _ in 0..<4 { world.watch("a") }
        _ = world.replies()
        world.hub.queued(0, on: world.stream)
        world.put("a", "a")
        #expect(world.replies() == ["3 @2: put a 2.0", "2 @2: put a 2.0", "1 @2: put a 2.0"])
    }

    @Test
    func `a slow watch whose next revision is compacted is canceled after its queued events`()
        throws
    {
        var limits = WatchHub.Limits()
        limits.streamBytes = 100
        var world = try World(limits: limits)
        world.watch("a")
        world.put("a", "a", "a", "a")
        _ = world.driver.compact(5)
        #expect(world.replies() == ["0 @1: created", "0 @2: put a 2.0"])
        world.hub.queued(0, on: world.stream)
        world.catchUp()
        #expect(world.replies() == ["0 @0: compacted 5"])
    }

    @Test func `an up-to-date watch survives a compaction`() throws {
        var world = try World()
        world.watch("a")
        world.put("b", "b", "b")
        _ = world.driver.compact(4)
        world.hub.restore(world.driver.keyspace)
        world.catchUp()
        world.put("a")
        #expect(world.replies() == ["0 @1: created", "0 @5: put a 5.0"])
    }

    @Test func `an event has its previous value unless there was none or it is compacted`() throws {
        var world = try World()
        world.watch("a") { $0.prevKv = true }
        world.put("a", "a")
        world.delete("a")
        world.put("a")
        world.watch("a") {
            $0.prevKv = true; $0.startRevision = 3
        }
        _ = world.driver.compact(3)
        world.catchUp()
        #expect(
            world.replies() == [
                "0 @1: created", "0 @2: put a 2.0", "0 @3: put a 3.0 (was 2)",
                "0 @4: del a 4.0 (was 3)", "0 @5: put a 5.0", "1 @5: created",
                "1 @5: put a 3.0, del a 4.0 (was 3), put a 5.0",
            ]
        )
    }

    @Test func `watch filters drop events, and an empty response is not sent`() throws {
        var world = try World()
        world.watch("a") { $0.filters = [.noput] }
        world.watch("a") { $0.filters = [.nodelete] }
        world.watch("a") { $0.filters = [.nodelete, .noput, .UNRECOGNIZED(9)] }
        world.put("a")
        world.delete("a")
        #expect(world.replies().dropFirst(3) == ["1 @2: put a 2.0", "0 @3: del a 3.0"])
    }

    @Test func `invalid watch requests are rejected with etcd's messages`() throws {
        let world = try World()
        world.watch("b") { $0.rangeEnd = bytes("a") }
        world.watch("b") { $0.rangeEnd = bytes("b") }
        world.watch("b") { $0.startRevision = -1 }
        world.watch("b") { $0.watchID = 7 }
        world.watch("b") { $0.watchID = 7 }
        world.watch("b") { $0.watchID = 1 }
        world.watch("b")
        world.watch("b")
        world.hub.cancel(99, on: world.stream)
        #expect(
            world.replies() == [
                "-1 @1: refused mvcc: watcher range is empty",
                "-1 @1: refused mvcc: watcher range is empty",
                "-1 @1: refused etcdserver: mvcc: required revision has been compacted",
                "7 @1: created",
                "-1 @1: refused mvcc: duplicate watch ID provided on the WatchStream",
                "1 @1: created", "0 @1: created", "2 @1: created",
            ]
        )
    }

    @Test
    func `an empty watch key means key 0x00, and range end 0x00 means no upper bound`() throws {
        var world = try World()
        world.watch("")
        world.watch("") { $0.rangeEnd = Data([0]) }
        world.watch("b") { $0.rangeEnd = Data([0]) }
        world.put("a", "b", "\0")
        #expect(
            world.replies().dropFirst(3) == [
                "1 @2: put a 2.0", "1 @3: put b 3.0", "2 @3: put b 3.0", "0 @4: put \0 4.0",
                "1 @4: put \0 4.0",
            ]
        )
    }

    @Test
    func `a watch gets history in responses of at most 1,000 revisions, and no revision is split`()
        throws
    {
        var world = try World()
        for number in 0..<2_500 { _ = world.driver.put("k\(number)") }
        _ = world.driver.delete(
            .with {
                $0.key = bytes("k"); $0.rangeEnd = bytes("l")
            }
        )
        world.hub.restore(world.driver.keyspace)
        try world.driver.flush()
        world.watch("k") {
            $0.rangeEnd = bytes("l"); $0.startRevision = 2
        }
        world.catchUp()
        let counts = world.hub.takeReplies().dropFirst().map { reply -> Int in
            guard case .events(let events) = reply.content else { return -1 }
            return events.list.count
        }
        #expect(counts == [1_000, 1_000, 500 + 2_500])
    }

    @Test func `new watches of old history do not starve a watch that is catching up`() throws {
        var limits = WatchHub.Limits()
        limits.sliceRows = 10
        var world = try World(limits: limits)
        for _ in 0..<200 { _ = world.driver.put("a") }
        world.hub.restore(world.driver.keyspace)
        world.watch("a") {
            $0.startRevision = 150; $0.watchID = 1_000
        }
        var isDone = false
        for _ in 0..<30 where !isDone {
            // Each round adds a watch from the first revision.
            world.watch("a") { $0.startRevision = 2 }
            world.hub.catchUp(world.driver.keyspace)
            isDone = world.replies().contains { $0.hasPrefix("1000 ") && $0.hasSuffix("201.0") }
        }
        #expect(isDone)
    }

    @Test(arguments: Seed.batch(4))
    func `an event reaches exactly the watches whose range contains its key`(seed: Seed) throws {
        var random = seed.generator()
        var world = try World()
        var watches: [Int64: Watch] = [:]
        func word(_ random: inout Generator) -> String {
            String(
                (0..<1 + random.below(3)).map { _ in random.pick(["a", "b", "c", "d"]) }.joined()
            )
        }
        for round in 0..<2_000 {
            if watches.count < 300 || random.chance(0.5) {
                let id = Int64(round + 1)
                var request = WatchCreateRequest()
                request.key = bytes(word(&random))
                request.watchID = id
                request.rangeEnd = random.pick([Data(), Data([0]), bytes(word(&random) + "z")])
                let watch = Watch(request)
                world.hub.create(watch, on: world.stream)
                if watch.range.isEmpty { continue }
                watches[id] = watch
            } else if let id = watches.keys.sorted().randomElement(with: &random) {
                world.hub.cancel(id, on: world.stream)
                watches[id] = nil
            }
            guard round.isMultiple(of: 10) else { continue }
            _ = world.hub.takeReplies()
            world.hub.queued(0, on: world.stream)
            let key = word(&random)
            world.put(key)
            let told = Set(world.hub.takeReplies().map(\.watch))
            let meant = watches.filter { $0.value.range.contains(Array(key.utf8)) }.map(\.key)
            #expect(told == Set(meant))
        }
    }

    /// The timings are printed, not asserted, because the machine may be busy.
    @Test
    func `puts send no events to 100,000 watches on other keys`() throws {
        func seconds(_ watches: Int) throws -> Double {
            var world = try World()
            for number in 0..<watches {
                world.watch("other/\(number)") {
                    if number.isMultiple(of: 2) { $0.rangeEnd = bytes("other/\(number)/") }
                }
            }
            _ = world.hub.takeReplies()
            world.hub.queued(0, on: world.stream)
            let outcomes = (0..<20_000).map { world.driver.put("key\($0 % 100)") }
            let start = ContinuousClock.now
            for outcome in outcomes { world.hub.publish([outcome.changes], world.driver.keyspace) }
            let time = ContinuousClock.now - start
            #expect(world.hub.takeReplies().isEmpty)
            return Double(time.components.attoseconds) / 1e18 / 20_000
        }
        let one = try seconds(2)
        let many = try seconds(100_000)
        print("publishing a put: \(one * 1e9) ns beside 2 watches, \(many * 1e9) beside 100,000")
    }
}

extension [Int64] {
    fileprivate func randomElement(with random: inout Generator) -> Int64? {
        isEmpty ? nil : random.pick(self)
    }
}
