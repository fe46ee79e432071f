import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// An entry that is applied in slices, beside a twin that applies it at once.
@Suite struct SlicedApplyTests {
    /// A keyspace with a watch hub, and the events that each watch received.
    private final class Side {
        let keyspace: Keyspace
        let hub: WatchHub
        private let stream: WatchStreamID
        private(set) var events: [Int64: [WatchEvent]] = [:]

        init() throws {
            keyspace = try Keyspace(backend: MemoryBackend())
            hub = WatchHub(revision: keyspace.revision)
            stream = hub.openStream()
        }

        func watch(from key: Data, revision: Int64, previous: Bool) {
            let request = WatchCreateRequest.with {
                ($0.key, $0.rangeEnd) = (key, Data([0]))
                ($0.startRevision, $0.prevKv) = (revision, previous)
            }
            let before = hub.watchedRanges(on: stream).count
            hub.create(Watch(request), on: stream)
            // Permissions are checked again by these ranges, so a postponed watch counts too.
            #expect(hub.watchedRanges(on: stream).count == before + 1)
        }

        func collectEvents() {
            repeat {
                hub.catchUp(keyspace)
                for reply in hub.takeReplies() {
                    guard case .events(let told) = reply.content else { continue }
                    events[reply.watch, default: []] += told.list
                }
                hub.queued(0, on: stream)
            } while hub.isBehind
        }
    }

    private func command(_ requests: inout RandomRequests) -> InternalRaftRequest {
        var command = InternalRaftRequest()
        switch requests.random.below(10) {
        case 0: command.deleteRange = requests.delete()
        case 1, 2, 3: command.txn = requests.txn()
        case 4: command.leaseGrant = .with { ($0.id, $0.ttl) = (1, 60) }
        case 5 where requests.random.chance(0.3): command.leaseRevoke.id = 1
        default:
            command.put = requests.put(mayIgnore: false)
            command.put.lease = Int64(requests.random.below(2))
        }
        return command
    }

    private func text(_ outcome: Outcome) -> String {
        "\(outcome.result) \(outcome.changes.map { "\($0.revision) \($0.record)" })"
    }

    @Test(arguments: Seed.batch(30))
    func `applying an entry incrementally gives the same result, and reads see no partial state`(
        seed: Seed
    )
        throws
    {
        var requests = RandomRequests(seed.generator(), keyCount: 40)
        let (whole, sliced) = (try Side(), try Side())
        var pauses = 0
        for index in 1...400 as ClosedRange<UInt64> {
            requests.revision = whole.keyspace.revision
            let request = command(&requests)
            var work = 1 + requests.random.below(3)
            var outcome = sliced.keyspace.begin(
                try LogRequest(request),
                index: index,
                term: 1,
                work: &work
            )
            while outcome == nil {
                pauses += 1
                #expect(work <= 0)
                #expect(sliced.keyspace.sealBatch() == nil)
                sliced.hub.prepare(sliced.keyspace.takeEarlyChanges(), sliced.keyspace)
                try compareReads(whole.keyspace, sliced.keyspace, &requests)
                if requests.random.chance(0.03) {
                    let (key, start) = (requests.key(), Int64(requests.random.below(2)) * 2)
                    let previous = requests.random.chance(0.5)
                    // From revision 2 on, or from this entry's: a watch without a start may begin
                    // after it.
                    let revision = start > 0 ? start : whole.keyspace.revision + 1
                    for side in [whole, sliced] {
                        side.watch(from: key, revision: revision, previous: previous)
                    }
                }
                sliced.collectEvents()
                work = 1 + requests.random.below(3)
                outcome = sliced.keyspace.resume(work: &work)
            }
            let (found, expected) = (
                try #require(outcome), whole.keyspace.apply(request, index: index, term: 1)
            )
            #expect(text(found) == text(expected))
            for (side, outcome) in [(whole, expected), (sliced, found)] {
                side.hub.publish([outcome.changes], side.keyspace)
                side.collectEvents()
            }
        }
        #expect(pauses > 50)
        let isToldTheSame = sliced.events == whole.events
        #expect(isToldTheSame)
        #expect(try sliced.keyspace.hashKV(at: 0) == whole.keyspace.hashKV(at: 0))
    }

    private func compareReads(_ one: Keyspace, _ other: Keyspace, _ requests: inout RandomRequests)
        throws
    {
        let range = requests.range()
        #expect((try? one.range(range)) == (try? other.range(range)))
        let txn = TxnRequest.with { $0.compare = [requests.compare()] }
        #expect(try one.read(txn) == other.read(txn))
        #expect(try one.hashKV(at: 0) == other.hashKV(at: 0))
    }

    @Test
    func `a large incrementally applied entry is not counted in the backend's commit backlog`()
        throws
    {
        var driver = try Driver(MemoryBackend())
        for number in 0..<100 { _ = driver.put("k\(number)") }
        try driver.flush()
        let keyspace = driver.keyspace
        let deletion = InternalRaftRequest.with {
            ($0.deleteRange.key, $0.deleteRange.rangeEnd) = (bytes("k"), bytes("l"))
        }
        var work = 60
        let entry = try LogRequest(deletion)
        #expect(keyspace.begin(entry, index: 101, term: 2, work: &work) == nil)
        work = 60
        #expect(keyspace.resume(work: &work)?.changes.count == 100)
        #expect(keyspace.pendingBytes > 0 && keyspace.backlogBytes == 0)
        _ = keyspace.apply(.with { $0.put.key = bytes("k") }, index: 102, term: 2)
        #expect(keyspace.backlogBytes > 0)
        try driver.flush()
        #expect(keyspace.pendingBytes == 0 && keyspace.backlogBytes == 0)
    }
}
