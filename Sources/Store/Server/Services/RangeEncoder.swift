package import EtcdProto
package import Keyspace
package import NIOCore

/// Encodes a `RangeResponse`. Stored records are encoded `KeyValue` messages, so they are copied
/// straight from the backend into the response.
///
/// It is a class so that handing it to another thread does not copy the growing response.
package final class RangeEncoder: @unchecked Sendable {  // one thread at a time
    package enum Outcome: Sendable {
        case message(ByteBuffer)
        /// The response would exceed the member's memory, or protobuf's limit of 2 GiB.
        case tooLarge
    }

    private var records: RangeRecords
    private let expectedRecords: Int
    private var message: RangeMessage

    /// - Parameter header: Without a revision, it gets the one at which the walk began.
    package init(_ records: RangeRecords, header: ResponseHeader, mostBytes: Int = .max) {
        self.records = records
        expectedRecords = records.expectedRecords
        let revision = header.revision == 0 ? records.current : header.revision
        message = RangeMessage(header, revision: revision)
        message.mostBytes = min(message.mostBytes, mostBytes)
    }

    var unreadRecords: Int { records.unreadRecords }

    /// Encodes about `bytes` of records; nil if more are left.
    package func start(_ keyspace: Keyspace, bytes: Int) -> Outcome? {
        let isFinished = records.read(keyspace, bytes: bytes) {
            message.append($0, $1, expectedRecords: expectedRecords)
        }
        return isFinished ? outcome() : nil
    }

    /// The bytes encoded so far.
    var size: Int { message.bytes.readableBytes }

    /// The size of the whole response, judging by the records encoded so far. Before the first, as
    /// in a range sorted by value, each counts as a typical object of Kubernetes.
    var estimatedSize: Int {
        expectedRecords * (message.recordCount > 0 ? size / message.recordCount : 4 << 10)
    }

    var expectedHeldBytes: Int { records.expectedHeldBytes }

    /// See `RangeRecords.detach`.
    package func detach(from keyspace: Keyspace) -> Bool { records.detach(from: keyspace) }

    /// Like `start`, on any thread.
    package func start(from view: any BackendView, bytes: Int) throws(BackendError) -> Outcome? {
        let isFinished = try records.readRest(from: view, bytes: bytes) {
            message.append($0, $1, expectedRecords: expectedRecords)
        }
        return isFinished ? outcome() : nil
    }

    /// Whether the estimates rest on any record. `start` reads none that could wait for the disk.
    var hasRead: Bool { records.hasRead }

    /// Encodes the remaining records on any thread.
    package func finish(from view: any BackendView) throws(BackendError) -> Outcome {
        // Growing by steps would leave a freed copy of each size behind.
        message.reserve(estimatedSize + estimatedSize / 8)
        _ = try records.readRest(from: view) {
            message.append($0, $1, expectedRecords: expectedRecords)
        }
        return outcome()
    }

    private func outcome() -> Outcome {
        guard !message.isTooLarge, records.abandonedBytes == 0 else { return .tooLarge }
        message.finish(count: Int64(records.count), hasMore: records.hasMore)
        return .message(message.bytes)
    }

    /// The response to a request without a range end.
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
    private(set) var recordCount = 0
    /// Records were left out, so the bytes must not be sent.
    private(set) var isTooLarge = false
    var mostBytes = Int(Int32.max) - ByteBuffer.responseOverhead

    /// The first record may be far larger than the others, so an estimate from it is capped.
    private static let mostEstimatedBytes = 4 << 20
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
        guard !isTooLarge, bytes.writerIndex + length <= mostBytes else {
            (isTooLarge, bytes) = (true, ByteBuffer())
            return
        }
        if bytes.writerIndex == 0 {
            let estimate = (length + Self.recordOverhead) * expectedRecords
            begin(reserving: min(estimate, Self.mostEstimatedBytes))
        }
        let capacity = bytes.capacity
        bytes.writeField(2, first, second)
        if bytes.capacity != capacity { bytes.preferHugePages() }
        recordCount += 1
    }

    /// Pages that are never written take no memory.
    mutating func reserve(_ size: Int) {
        guard bytes.writerIndex > 0 else { return }
        bytes.reserveCapacity(min(size, mostBytes))
        bytes.preferHugePages()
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
