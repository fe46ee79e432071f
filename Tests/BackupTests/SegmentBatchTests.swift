import Backup
import BackupJobs
import EtcdProto
import FoundationEssentials
import SwiftProtobuf
import Testing

@Suite struct SegmentBatchTests {
    private func segment(_ revisions: ClosedRange<Int64>, valueSize: Int = 1) throws -> (
        object: DeltaObject, content: [UInt8]
    ) {
        var delta = Delta()
        (delta.first, delta.last) = (revisions.lowerBound, revisions.upperBound)
        delta.events = revisions.map { revision in
            var event = Event()
            (event.kv.modRevision, event.kv.value) = (revision, Data(count: valueSize))
            return event
        }
        let content: [UInt8] = try delta.serializedBytes()
        let object = DeltaObject(
            delta,
            content: content,
            after: DeltaObject.none,
            timelineName: "u1-1",
            isSealed: false
        )
        return (object, content)
    }

    @Test func `only small, consecutive segments are joined for a replay`() throws {
        let first = try segment(2...3)
        var batch = SegmentBatch(first.object, first.content)
        let others = try [
            segment(3...4), segment(5...5), segment(4...4, valueSize: 1 << 20), segment(4...6),
        ]
        let joined: [Bool] = others.map { batch.add($0.object, $0.content) }
        #expect(joined == [false, false, false, true])
        let whole = try Delta(serializedBytes: try segment(2...6).content)
        #expect(try Delta(serializedBytes: try batch.encoded()) == whole)
    }
}
