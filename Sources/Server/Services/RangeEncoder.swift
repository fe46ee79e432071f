package import EtcdProto
package import Keyspace
package import NIOCore

/// Encodes a `RangeResponse` in bounded steps. Stored records are encoded `KeyValue` messages, so
/// unless they are filtered or sorted, they are copied straight from the backend into the response.
///
/// It is a class so that no step can copy the growing response.
package final class RangeEncoder {
    package enum Progress {
        case unfinished
        case finished(ByteBuffer)
        /// The response would exceed protobuf's limit of 2 GiB.
        case tooLarge
    }

    private let request: RangeRequest
    private let keyspace: Keyspace
    private let header: ResponseHeader
    /// One of the two is set.
    private var scan: RangeScan?
    private var walk: RangeWalk?
    private var message: RangeMessage

    /// - Parameter header: Its revision is ignored.
    package init(
        _ request: RangeRequest,
        _ keyspace: Keyspace,
        header: ResponseHeader
    ) throws(EtcdError) {
        self.request = request
        self.keyspace = keyspace
        self.header = header
        message = RangeMessage(header, revision: keyspace.revision)
        if request.isAnsweredInKeyOrder {
            scan = try RangeScan(request, keyspace)
        } else {
            walk = try RangeWalk(request, keyspace)
        }
    }

    /// Looks at up to `keys` keys and about `bytes` of records.
    package func step(keys: Int, bytes: Int) throws(EtcdError) -> Progress {
        guard var scan = self.scan else {
            guard let rows = try walk?.step(keyspace, keys: keys, bytes: bytes) else {
                return .unfinished
            }
            message = RangeMessage(header, rows)
            return message.isTooLarge ? .tooLarge : .finished(message.bytes)
        }
        if scan.mustRestart(keyspace) {
            scan = try RangeScan(request, keyspace)
            message = RangeMessage(header, revision: scan.current)
        }
        let expected = scan.expectedRecords ?? 1
        let isFinished = try scan.step(keyspace, keys: keys, bytes: bytes) {
            message.append($0, $1, expectedRecords: expected)
        }
        self.scan = scan
        guard !message.isTooLarge else { return .tooLarge }
        guard isFinished else { return .unfinished }
        message.finish(count: Int64(scan.count), hasMore: scan.hasMore)
        return .finished(message.bytes)
    }

    /// The response to a request without a range end, which needs no steps.
    package static func get(
        _ request: RangeRequest,
        _ keyspace: Keyspace,
        header: ResponseHeader
    ) throws(EtcdError) -> ByteBuffer {
        guard request.isAnsweredInKeyOrder, !request.countOnly else {
            let rows = try keyspace.rows(request)
            return RangeMessage(header, rows).bytes
        }
        var message = RangeMessage(header, revision: keyspace.revision)
        var count: Int64 = 0
        try keyspace.get(request) {
            message.append($0, $1, expectedRecords: 1)
            count = 1
        }
        message.finish(count: count, hasMore: false)
        return message.bytes
    }
}

/// The bytes of a `RangeResponse`, in field order.
private struct RangeMessage {
    private var header: ResponseHeader
    private(set) var bytes = ByteBuffer()
    /// Records were left out, so the bytes must not be sent.
    private(set) var isTooLarge = false

    /// The first record may be far larger than the others, so an estimate from it is capped.
    private static let mostEstimatedBytes = 4 << 20
    private static let mostBytes = Int(Int32.max) - ByteBuffer.responseOverhead
    /// The most bytes of a record's tag and length.
    private static let recordOverhead = 6

    init(_ header: ResponseHeader, revision: Int64) {
        self.header = header
        self.header.revision = revision
    }

    /// A finished message.
    init(_ header: ResponseHeader, _ rows: RangeRows) {
        self.init(header, revision: rows.revision)
        let nothing: [UInt8] = []
        for record in rows.records {
            let stored = record.bytes
            append(stored.span, nothing.span, expectedRecords: rows.records.count)
        }
        finish(count: rows.count, hasMore: rows.more)
    }

    /// Adds a record that comes in two parts.
    mutating func append(_ first: Span<UInt8>, _ second: Span<UInt8>, expectedRecords: Int) {
        let length = first.count + second.count
        guard bytes.writerIndex + length <= Self.mostBytes else {
            isTooLarge = true
            return
        }
        if bytes.writerIndex == 0 {
            let estimate = (length + Self.recordOverhead) * expectedRecords
            begin(reserving: min(estimate, Self.mostEstimatedBytes))
        }
        bytes.writeField(2, length: length)
        bytes.writeSpan(first)
        bytes.writeSpan(second)
    }

    mutating func finish(count: Int64, hasMore: Bool) {
        if bytes.writerIndex == 0 { begin(reserving: 0) }
        bytes.writeField(3, varint: hasMore ? 1 : 0)
        bytes.writeField(4, varint: UInt64(count))
    }

    private mutating func begin(reserving size: Int) {
        bytes = ByteBufferAllocator().buffer(capacity: size + ByteBuffer.responseOverhead)
        bytes.writeHeader(header)
    }
}
