import Encoding
package import EtcdProto
package import GRPC
package import Keyspace
import NIOCore

/// Encodes replies as `WatchResponse` messages by hand. Stored records are already encoded
/// `mvccpb.KeyValue` messages, so events are assembled without decoding them.
///
/// Events that successive watchers share are encoded once, and their messages share that buffer.
package struct WatchMessages {
    /// The size limit for messages of watches that allow fragments.
    private let mostBytes: Int
    private let meter: EventWorkTicker
    private var header = ResponseHeader()
    /// The events that were encoded last, other than as fragments.
    private var last: (number: UInt64, encoded: ByteBuffer)?

    package init(
        clusterID: ClusterID,
        memberID: MemberID,
        mostBytes: Int,
        meter: EventWorkTicker = EventWorkTicker()
    ) {
        self.meter = meter
        header.clusterID = clusterID.rawValue
        header.memberID = memberID.rawValue
        self.mostBytes = mostBytes
    }

    /// Calls `body` with each message of a reply.
    package mutating func encode(
        _ reply: WatchReply,
        term: UInt64,
        _ body: (OutgoingMessage) -> Void
    ) {
        header.revision = reply.revision
        header.raftTerm = term
        guard case .events(let events) = reply.content else {
            return body(OutgoingMessage(control(reply)))
        }
        if reply.mayFragment, needsFragments(events.list, watch: reply.watch) {
            encodeFragments(events.list, watch: reply.watch) { body(OutgoingMessage($0)) }
        } else {
            body(wholeMessage(events, watch: reply.watch))
        }
    }

    /// Starts a message with its header and watch ID.
    private func begin(watch: Int64, reserving size: Int) -> ByteBuffer {
        var message = ByteBufferAllocator().buffer(capacity: size + ByteBuffer.responseOverhead)
        message.writeHeader(header)
        message.writeField(2, varint: UInt64(bitPattern: watch))
        return message
    }

    private func control(_ reply: WatchReply) -> ByteBuffer {
        var message = begin(watch: reply.watch, reserving: 0)
        switch reply.content {
        case .created: message.writeField(3, varint: 1)
        case .refused(let reason):
            message.writeField(3, varint: 1)
            message.writeField(4, varint: 1)
            message.writeField(6, length: reason.utf8.count)
            message.writeString(reason)
        case .canceled: message.writeField(4, varint: 1)
        case .compacted(let revision):
            message.writeField(4, varint: 1)
            message.writeField(5, varint: UInt64(bitPattern: revision))
        case .progress, .events: break
        }
        return message
    }

    // MARK: Events

    private mutating func wholeMessage(_ events: WatchEvents, watch: Int64) -> OutgoingMessage {
        if let last, last.number == events.number {
            return OutgoingMessage(begin(watch: watch, reserving: 0), tail: last.encoded)
        }
        let size = Self.encodedSize(of: events.list)
        var message = begin(watch: watch, reserving: size)
        for event in events.list { write(event, to: &message) }
        var encoded = message
        encoded.moveReaderIndex(to: encoded.writerIndex - size)
        last = (events.number, encoded)
        return OutgoingMessage(message)
    }

    private func needsFragments(_ events: [WatchEvent], watch: Int64) -> Bool {
        guard events.count > 1 else { return false }
        let size = Self.encodedSize(of: events)
        return begin(watch: watch, reserving: 0).readableBytes + size >= mostBytes
    }

    /// Makes each fragment as large as fits, with at least one event. All but the last have
    /// `fragment` set.
    private func encodeFragments(_ events: [WatchEvent], watch: Int64, _ body: (ByteBuffer) -> Void)
    {
        let sizes = events.map { fieldSize(length: $0.wireSize) }
        let prefixSize = begin(watch: watch, reserving: 0).readableBytes + fieldSize(varint: 1)
        var first = 0
        while first < events.count {
            var end = first + 1
            var size = sizes[first]
            while end < events.count, prefixSize + size + sizes[end] < mostBytes {
                size += sizes[end]
                end += 1
            }
            var message = begin(watch: watch, reserving: size)
            if end < events.count { message.writeField(7, varint: 1) }
            for event in events[first..<end] { write(event, to: &message) }
            body(message)
            first = end
        }
    }

    private static func encodedSize(of events: [WatchEvent]) -> Int {
        events.reduce(0) { $0 + fieldSize(length: $1.wireSize) }
    }

    private func write(_ event: WatchEvent, to message: inout ByteBuffer) {
        meter.count()
        message.writeField(11, length: event.wireSize)
        if event.isDeletion { message.writeField(1, varint: 1) }
        message.writeField(2, length: event.keyValue.count)
        message.writeBytes(event.keyValue)
        if let previous = event.previous {
            message.writeField(3, length: previous.count)
            message.writeBytes(previous)
        }
    }
}

extension WatchEvent {
    /// The encoded size of the `mvccpb.Event`: type, kv and prev_kv.
    fileprivate var wireSize: Int {
        (isDeletion ? 2 : 0) + fieldSize(length: keyValue.count)
            + (previous.map { fieldSize(length: $0.count) } ?? 0)
    }
}
