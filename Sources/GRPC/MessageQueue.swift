package import NIOCore

/// The messages of a stream that wait to be sent, each with its five octets of prefix. The first is
/// kept apart, so that a unary call needs no array.
package struct MessageQueue {
    private struct Entry {
        var body: ByteBuffer
        let isCompressed: Bool
    }

    private var first: Entry?
    private var rest: CircularBuffer<Entry>?
    private var prefixSent = 0
    /// Octets that wait, prefixes included.
    package private(set) var bytes = 0

    package init() {}

    package mutating func append(_ body: ByteBuffer, isCompressed: Bool = false) {
        bytes += body.readableBytes + 5
        let message = Entry(body: body, isCompressed: isCompressed)
        if first == nil {
            first = message
        } else {
            rest = rest ?? CircularBuffer(initialCapacity: 4)
            rest?.append(message)
        }
    }

    /// Moves exactly `count` octets, which must be there, to the end of a buffer.
    package mutating func write(_ count: Int, to out: inout ByteBuffer) {
        guard count <= bytes else { fatalError("write exceeds the queued bytes") }
        var left = count
        bytes -= count
        while left > 0, var message = first {
            // Let go of the buffer while it is read from, else reading copies it.
            first = nil
            let prefix = min(left, 5 - prefixSent)
            if prefix > 0 {
                writePrefix(prefix, of: message, to: &out)
                left -= prefix
            }
            let body = min(left, message.body.readableBytes)
            if var slice = message.body.readSlice(length: body) { out.writeBuffer(&slice) }
            left -= body
            if prefixSent == 5, message.body.readableBytes == 0 {
                prefixSent = 0
                first = rest?.popFirst()
            } else {
                first = message
            }
        }
    }

    package mutating func removeAll() {
        self = MessageQueue()
    }

    private mutating func writePrefix(_ count: Int, of message: Entry, to out: inout ByteBuffer) {
        let flag: UInt8 = message.isCompressed ? 1 : 0
        let length = UInt64(message.body.readableBytes)
        if count == 5 {
            out.writeInteger(flag)
            out.writeInteger(UInt32(truncatingIfNeeded: length))
        } else {
            let prefix = UInt64(flag) << 32 | length
            for offset in prefixSent..<(prefixSent + count) {
                out.writeInteger(UInt8(truncatingIfNeeded: prefix >> UInt64(8 * (4 - offset))))
            }
        }
        prefixSent += count
    }
}
