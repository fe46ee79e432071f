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

    /// Nil unless all responses are those of puts, without previous values.
    static func encode(puts response: TxnResponse) -> ByteBuffer? {
        let capacity = ByteBuffer.responseOverhead * 2 + 16 * response.responses.count
        var message = ByteBufferAllocator().buffer(capacity: capacity)
        message.writeHeader(response.header)
        message.writeField(2, varint: response.succeeded ? 1 : 0)
        // All puts of a transaction have the same revision, and so the same response.
        var put = ByteBuffer()
        for operation in response.responses {
            guard case .responsePut(let result) = operation.response, !result.hasPrevKv else {
                return nil
            }
            if put.readableBytes == 0 {
                let size = fieldSize(length: fieldSize(varint: UInt64(result.header.revision)))
                put.writeField(3, length: fieldSize(length: size))
                put.writeField(2, length: size)
                put.writeHeader(result.header)
            }
            message.writeImmutableBuffer(put)
        }
        return message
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
