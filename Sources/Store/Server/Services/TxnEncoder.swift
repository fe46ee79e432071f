import Encoding
import EtcdProto
import GRPC
import NIOCore

/// Assembles the `TxnResponse` of a read-only transaction from its encoded range responses.
final class TxnEncoder {
    /// The header of each range response, which has only the revision.
    let rangeHeader: ResponseHeader
    private var unread: ArraySlice<RangeRequest>
    private var head = ByteBuffer()
    /// The latest range response, which is copied only if another follows.
    private var tail: ByteBuffer?

    private static let mostBytes = Int(Int32.max) - ByteBuffer.responseOverhead

    init(header: ResponseHeader, succeeded: Bool, ranges: [RangeRequest]) {
        var rangeHeader = ResponseHeader()
        rangeHeader.revision = header.revision
        self.rangeHeader = rangeHeader
        unread = ranges[...]
        head.writeHeader(header)
        head.writeField(2, varint: succeeded ? 1 : 0)
    }

    /// Nil when the message is complete.
    var nextRange: RangeRequest? { unread.first }

    var message: OutgoingMessage { OutgoingMessage(head, tail: tail) }

    var size: Int { message.size }

    /// Adds the response to `nextRange`. False if the message would exceed protobuf's 2 GiB.
    func add(_ response: ByteBuffer) -> Bool {
        let size = response.readableBytes
        guard head.readableBytes + (tail?.readableBytes ?? 0) + size <= Self.mostBytes else {
            return false
        }
        if let tail { head.writeImmutableBuffer(tail) }
        head.writeField(3, length: fieldSize(length: size))
        head.writeField(1, length: size)
        tail = response
        unread.removeFirst()
        return true
    }
}
