package import Backup
package import Controller
import EtcdProto

/// Joins consecutive small segments into one `Delta`. A file for each would cost a replay more time
/// than their changes do.
package struct SegmentBatch {
    private static let maxBytes = 256 << 10

    private let first: DeltaObject
    private var last: Int64
    private var content: [UInt8]

    package init(_ segment: DeltaObject, _ content: [UInt8]) {
        (first, last, self.content) = (segment, segment.last, content)
    }

    /// Sorts among other batches as the segments do.
    var fileName: String { first.fileName }

    /// Whether no other segment can join.
    var isFull: Bool { content.count >= Self.maxBytes }

    /// Returns false if the segment is too large, or does not begin where the batch ends.
    package mutating func add(_ segment: DeltaObject, _ bytes: [UInt8]) -> Bool {
        guard segment.first == last + 1, content.count + bytes.count <= Self.maxBytes else {
            return false
        }
        content += bytes
        last = segment.last
        return true
    }

    /// Concatenated protobuf messages are one message, with all their repeated fields and the last
    /// value of every other field.
    package func encoded() throws(OperatorError) -> [UInt8] {
        guard last != first.last else { return content }
        var start = Delta()
        start.first = first.first
        return content + (try start.encoded())
    }
}
