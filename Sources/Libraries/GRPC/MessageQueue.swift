package import NIOCore

/// A stream's unsent messages, each with its five-byte prefix. The first is stored separately, so
/// that a unary call needs no array.
package struct MessageQueue {
    private typealias Prefix = (isCompressed: Bool, length: UInt32)

    private struct Entry {
        var body: ByteBuffer
        /// The compression flag and the length. Nil if the entry continues the previous one.
        let prefix: Prefix?
        let charge: ResponseBudget.Charge?
    }

    private var first: Entry?
    private var rest: CircularBuffer<Entry>?
    private var prefixSent = 0
    /// The queued bytes, including prefixes.
    package private(set) var bytes = 0

    package init() {}

    package mutating func append(_ body: ByteBuffer, isCompressed: Bool = false) {
        append(OutgoingMessage(body), isCompressed: isCompressed)
    }

    package mutating func append(_ message: OutgoingMessage, isCompressed: Bool = false) {
        bytes += message.size + 5
        let length = UInt32(truncatingIfNeeded: message.size)
        append(Entry(body: message.head, prefix: (isCompressed, length), charge: message.charge))
        if let tail = message.tail, tail.readableBytes > 0 {
            append(Entry(body: tail, prefix: nil, charge: message.charge))
        }
    }

    private mutating func append(_ entry: Entry) {
        if first == nil {
            first = entry
        } else {
            if rest == nil { rest = CircularBuffer(initialCapacity: 4) }
            rest?.append(entry)
        }
    }

    /// Moves exactly `count` bytes to `out`. At least that many must be queued.
    package mutating func write(_ count: Int, to out: inout ByteBuffer) {
        guard count <= bytes else { fatalError("write exceeds the queued bytes") }
        var left = count
        bytes -= count
        while left > 0, var message = first {
            // Drop this reference first, so that reading does not trigger a copy-on-write.
            first = nil
            if let prefix = message.prefix, prefixSent < 5 {
                let count = min(left, 5 - prefixSent)
                writePrefix(count, of: prefix, to: &out)
                left -= count
            }
            let body = min(left, message.body.readableBytes)
            // A slice that begins beyond 16 MiB would be a copy.
            _ = unsafe message.body.readWithUnsafeReadableBytes { bytes in
                unsafe out.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[..<body]))
            }
            left -= body
            if prefixSent == 5 || message.prefix == nil, message.body.readableBytes == 0 {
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

    private mutating func writePrefix(_ count: Int, of prefix: Prefix, to out: inout ByteBuffer) {
        let flag: UInt8 = prefix.isCompressed ? 1 : 0
        if count == 5 {
            out.writeInteger(flag)
            out.writeInteger(prefix.length)
        } else {
            let bits = UInt64(flag) << 32 | UInt64(prefix.length)
            for offset in prefixSent..<(prefixSent + count) {
                out.writeInteger(UInt8(truncatingIfNeeded: bits >> UInt64(8 * (4 - offset))))
            }
        }
        prefixSent += count
    }
}
