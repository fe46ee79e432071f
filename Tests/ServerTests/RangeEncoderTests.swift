import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import NIOCore
import Server
import SwiftProtobuf
import TestKit
import Testing

/// Spliced range responses, compared with what SwiftProtobuf encodes.
@Suite struct RangeEncoderTests {
    private let backend = MemoryBackend()
    private let keyspace: Keyspace
    private let header = ResponseHeader.with {
        $0.clusterID = .max
        $0.memberID = 7
        $0.raftTerm = 300
    }

    /// Keys `k10` to `k69`, with values of every length prefix; some are leased or deleted.
    init() throws {
        keyspace = try Keyspace(backend: backend)
        apply {
            $0.leaseGrant.id = 900
            $0.leaseGrant.ttl = 60
        }
        let sizes = [0, 1, 127, 128, 17_000]
        for number in 0..<90 {
            put("k\(10 + number % 60)", size: sizes[number % 5], lease: number % 3 == 0 ? 900 : 0)
            if number % 13 == 12 { apply { $0.deleteRange.key = Data("k\(number)".utf8) } }
            if number == 50 { try commit() }
        }
    }

    private func commit() throws {
        guard let batch = keyspace.sealBatch() else { return }
        try backend.commit(batch)
        keyspace.committed(batch.number)
    }

    private func apply(_ fill: (inout InternalRaftRequest) -> Void) {
        var request = InternalRaftRequest()
        fill(&request)
        _ = keyspace.apply(request, index: keyspace.consistentIndex + 1, term: 2)
    }

    private func put(_ key: String, size: Int, lease: Int64 = 0) {
        apply {
            $0.put.key = Data(key.utf8)
            $0.put.value = Data(repeating: 0x2A, count: size)
            $0.put.lease = lease
        }
    }

    private func plain(_ request: RangeRequest) throws -> [UInt8] {
        var response = try keyspace.range(request)
        response.header = header
        response.header.revision = keyspace.revision
        return try response.serializedBytes()
    }

    private func encoder(_ request: RangeRequest, between: () -> Void = {}) throws -> RangeEncoder {
        var walk = try RangeWalk(request, keyspace)
        while true {
            if let records = try walk.step(keyspace, keys: 7) {
                return RangeEncoder(records, header: header)
            }
            between()
        }
    }

    private func bytes(_ outcome: RangeEncoder.Outcome) -> [UInt8] {
        guard case .message(let message) = outcome else { return [] }
        return Array(message.readableBytesView)
    }

    private func randomRequest(_ random: inout Generator) -> RangeRequest {
        var request = RangeRequest()
        request.key = Data("k\(10 + random.below(70))".utf8)
        request.revision = random.chance(0.5) ? 0 : Int64(1 + random.below(90))
        request.limit = random.pick([0, 0, -1, 1, 5, 40, Int64.max])
        request.keysOnly = random.chance(0.4)
        request.countOnly = random.chance(0.1)
        request.sortOrder = random.pick([.none, .none, .ascend, .descend])
        request.sortTarget = random.pick([.key, .key, .key, .key, .mod, .create, .version, .value])
        if random.chance(0.1) { request.minModRevision = 40 }
        return request
    }

    private var everything: RangeRequest {
        .with {
            $0.key = Data([0])
            $0.rangeEnd = Data([0])
        }
    }

    @Test(arguments: Seed.batch(4))
    func `a hand-encoded Range response matches SwiftProtobuf's, despite puts during encoding`(
        seed: Seed
    ) throws {
        var random = seed.generator()
        for _ in 0..<60 {
            var request = randomRequest(&random)
            request.rangeEnd = random.chance(0.5) ? Data([0]) : Data("k55".utf8)
            let wanted = try plain(request)
            let key = "k\(10 + random.below(70))"
            let encoder = try encoder(request) { put(key, size: 3) }
            var outcome = encoder.start(keyspace, bytes: random.pick([1, 20_000, .max]))
            if outcome == nil, random.chance(0.5) {
                #expect(encoder.detach(from: keyspace))
                outcome = try encoder.start(from: backend.openView(), bytes: 1_000)
            }
            if outcome == nil {
                put(key, size: 4)
                if random.chance(0.2) { try commit() }
                #expect(encoder.detach(from: keyspace))
                outcome = try encoder.finish(from: backend.openView())
            }
            let encoded = outcome.map(bytes)
            let isEqual = encoded == wanted
            #expect(isEqual, "\(request)")
        }
    }

    @Test(arguments: Seed.batch(4))
    func `a hand-encoded Range response for a single key matches SwiftProtobuf's`(seed: Seed) throws
    {
        var random = seed.generator()
        for _ in 0..<100 {
            let request = randomRequest(&random)
            let message = try RangeEncoder.get(request, keyspace, header: header)
            let wanted = try plain(request)
            let isEqual = Array(message.readableBytesView) == wanted
            #expect(isEqual, "\(request)")
        }
    }

    @Test
    func `a keys-only range of many long keys is correct before and after a restart`() throws {
        let padding = String(repeating: "x", count: 400)
        for number in 0..<3_000 { put("m\(number)\(padding)", size: 1) }
        put("m1" + padding, size: 1, lease: 900)
        put("k10", size: 1)
        try commit()
        var request = everything
        request.keysOnly = true
        let wanted = try plain(request)
        for keyspace in [keyspace, try Keyspace(backend: backend)] {
            var walk = try RangeWalk(request, keyspace)
            let records = try #require(try walk.step(keyspace, keys: .max))
            let outcome = RangeEncoder(records, header: header).start(keyspace, bytes: .max)
            let isEqual = outcome.map(bytes) == wanted
            #expect(isEqual)
        }
    }

    private func overwriteAndCompact() throws {
        for number in 10..<70 { put("k\(number)", size: 9) }
        let revision = keyspace.revision
        apply { $0.compaction.revision = revision }
        while keyspace.compactStep() == .working { try commit() }
        try commit()
    }

    @Test
    func `a half-encoded Range response cannot be resumed once its revision is compacted`() throws {
        let encoder = try encoder(everything)
        #expect(encoder.start(keyspace, bytes: 1) == nil)
        try overwriteAndCompact()
        #expect(!encoder.detach(from: keyspace))
    }

    @Test
    func `a half-encoded Range response that holds a read transaction survives a compaction`()
        throws
    {
        let wanted = try plain(everything)
        let encoder = try encoder(everything)
        #expect(encoder.start(keyspace, bytes: 1) == nil)
        #expect(encoder.detach(from: keyspace))
        let view = try backend.openView()
        try overwriteAndCompact()
        let isEqual = try bytes(encoder.finish(from: view)) == wanted
        #expect(isEqual)
    }
}
