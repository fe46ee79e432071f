import EtcdProto
import Foundation
import NIOCore
import Server
import SwiftProtobuf
import TestKit
import Testing

/// The gateway's range responses, compared with what SwiftProtobuf writes.
@Suite struct RangeJSONTests {
    private func randomResponse(_ random: inout Generator) -> RangeResponse {
        let numbers: [Int64] = [0, 0, 1, 300, -1, .max, .min]
        var response = RangeResponse()
        if random.chance(0.8) {
            response.header.clusterID = random.pick([0, .max])
            response.header.revision = random.pick(numbers)
        }
        for _ in 0..<random.below(4) {
            var record = KeyValue()
            record.key = Data(random.bytes(random.below(5)))
            record.createRevision = random.pick(numbers)
            record.modRevision = random.pick(numbers)
            record.version = random.pick(numbers)
            record.value = Data(random.bytes(random.pick([0, 1, 2, 3, 100, 2_000])))
            record.lease = random.pick(numbers)
            response.kvs.append(random.chance(0.1) ? KeyValue() : record)
        }
        response.more = random.chance(0.5)
        response.count = random.pick(numbers)
        return response
    }

    @Test(arguments: Seed.batch(4))
    func `a range response has the same JSON as from SwiftProtobuf`(seed: Seed) throws {
        var random = seed.generator()
        var options = JSONEncodingOptions()
        options.preserveProtoFieldNames = true
        for _ in 0..<200 {
            let response = randomResponse(&random)
            let encoded: [UInt8] = try response.serializedBytes()
            let json = try #require(RangeJSON.encode(ByteBuffer(bytes: encoded)))
            let wanted = try response.jsonString(options: options)
            #expect(String(decoding: json, as: UTF8.self) == wanted)
        }
    }

    @Test(arguments: [[0x12, 5, 0x0A], [0x12, 1, 0x0A], [0x0A, 1, 0x08], [0x20]] as [[UInt8]])
    func `a truncated range response has no JSON`(bytes: [UInt8]) {
        #expect(RangeJSON.encode(ByteBuffer(bytes: bytes)) == nil)
    }
}
