import Adapters
import ClusterAPI
import ClusterModel
import DiskIO
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

@Suite struct StateFileTests {
    private let record = Sample.record(.bootstrapping)

    @Test func `a cluster record survives a round trip through its state file`() throws {
        let bytes = StateFile.encode(record)
        #expect(try StateFile.decode(ClusterRecord.self, from: bytes) == record)
    }

    @Test func `rule 35: one changed byte anywhere in a state file is detected`() {
        let bytes = StateFile.encode(record)
        for index in bytes.indices.dropLast() {
            var changed = bytes
            changed[index] ^= 0x01
            #expect(throws: StateFile.Unusable.self) {
                try StateFile.decode(ClusterRecord.self, from: changed)
            }
        }
    }

    @Test func `rule 35: a truncated state file is detected`() {
        let bytes = StateFile.encode(record)
        for count in stride(from: 0, to: bytes.count, by: 7) {
            #expect(throws: StateFile.Unusable.self) {
                try StateFile.decode(ClusterRecord.self, from: Array(bytes.prefix(count)))
            }
        }
    }

    @Test func `rule 35: a state file in an older or newer format is refused with its version`() {
        let text = String(decoding: StateFile.encode(record), as: UTF8.self)
        for (number, age, limit) in [(2, "older", 3), (5, "newer", 4)] {
            let other = "{\"format\":\(number)" + text.dropFirst("{\"format\":3".count)
            let error = #expect(throws: StateFile.Unusable.self) {
                try StateFile.decode(ClusterRecord.self, from: Array(other.utf8))
            }
            let reason = "format \(number) is \(age) than the supported format \(limit)"
            #expect(error?.reason == reason)
            #expect(error?.isTooNew == (age == "newer"))
        }
    }

    @Test func `a state file is written in format 4, and format 3 is read too`() throws {
        let bytes = StateFile.encode(record)
        let head: [UInt8] = Array("{\"format\":4,".utf8)
        #expect(bytes.starts(with: head))
        var older: [UInt8] = Array("{\"format\":3,".utf8)
        older += bytes.dropFirst(head.count)
        #expect(try StateFile.decode(ClusterRecord.self, from: older) == record)
    }

    @Test(arguments: Seed.batch(20)) func `random bytes are rejected as a state file`(seed: Seed) {
        var generator = seed.generator()
        for _ in 0..<200 {
            let bytes = generator.bytes(generator.below(80))
            #expect(throws: StateFile.Unusable.self) {
                try StateFile.decode(ClusterRecord.self, from: bytes)
            }
        }
    }

    @Test func `saving a state file keeps its previous version`() throws {
        let folder = try TemporaryDirectory("state")
        defer { folder.remove() }
        let path = folder.path + "/cluster.json"
        try StateFile.save(record, at: path, on: FileDisk())
        var next = record
        next.activity = .serving
        try StateFile.save(next, at: path, on: FileDisk())
        #expect(try StateFile.load(ClusterRecord.self, at: path, on: FileDisk()) == next)
        #expect(
            try StateFile.load(ClusterRecord.self, at: path + ".previous", on: FileDisk()) == record
        )
        #expect(try StateFile.load(ClusterRecord.self, at: path + ".none", on: FileDisk()) == nil)
    }
}
