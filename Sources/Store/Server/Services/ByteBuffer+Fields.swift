import EtcdProto
import NIOCore

/// Protobuf fields, for responses that are assembled from stored records. Field numbers must be
/// below 16, so that a tag is one byte.
extension ByteBuffer {
    /// The most bytes that a response takes besides its records or events.
    static let responseOverhead = 64

    /// Writes a varint field, or nothing for zero.
    mutating func writeField(_ number: UInt8, varint value: UInt64) {
        guard value != 0 else { return }
        writeShort { $0.append(number << 3, value) }
    }

    /// Begins a length-delimited field. The caller writes the content.
    mutating func writeField(_ number: UInt8, length: Int) {
        writeShort { $0.append(number << 3 | 2, UInt64(length)) }
    }

    /// Writes a length-delimited field whose content comes in two parts, in a single write.
    mutating func writeField(_ number: UInt8, _ first: Span<UInt8>, _ second: Span<UInt8>) {
        let length = first.count + second.count
        _ = unsafe writeWithUnsafeMutableBytes(minimumWritableBytes: length + 11) { target in
            unsafe target[0] = number << 3 | 2
            var (end, rest) = (1, length)
            while rest >= 0x80 {
                unsafe target[end] = UInt8(truncatingIfNeeded: rest) | 0x80
                (end, rest) = (end + 1, rest >> 7)
            }
            unsafe target[end] = UInt8(rest)
            let content = unsafe UnsafeMutableRawBufferPointer(rebasing: target[(end + 1)...])
            let tail = unsafe UnsafeMutableRawBufferPointer(rebasing: content[first.count...])
            unsafe first.withUnsafeBytes { unsafe content.copyMemory(from: $0) }
            unsafe second.withUnsafeBytes { unsafe tail.copyMemory(from: $0) }
            return end + 1 + length
        }
    }

    /// Writes field 1 of a response.
    mutating func writeHeader(_ header: ResponseHeader) {
        writeShort { fields in
            fields.append(1 << 3 | 2, 0)
            if header.clusterID != 0 { fields.append(1 << 3, header.clusterID) }
            if header.memberID != 0 { fields.append(2 << 3, header.memberID) }
            if header.revision != 0 { fields.append(3 << 3, UInt64(bitPattern: header.revision)) }
            if header.raftTerm != 0 { fields.append(4 << 3, header.raftTerm) }
            // Four fields of at most 11 bytes: the length fits one byte.
            fields.bytes[1] = UInt8(fields.count - 2)
        }
    }

    mutating func writeSpan(_ bytes: Span<UInt8>) {
        guard !bytes.isEmpty else { return }
        _ = unsafe bytes.withUnsafeBufferPointer { unsafe writeBytes(UnsafeRawBufferPointer($0)) }
    }

    /// One write for all bytes, since each checks the buffer's ownership and capacity.
    @inline(__always)
    private mutating func writeShort(_ fill: (inout ShortFields) -> Void) {
        var fields = ShortFields()
        fill(&fields)
        let bytes = fields.bytes
        writeSpan(bytes.span.extracting(0..<fields.count))
    }
}

/// A few tags with varints, on the stack.
private struct ShortFields {
    var bytes = InlineArray<48, UInt8>(repeating: 0)
    private(set) var count = 0

    mutating func append(_ tag: UInt8, _ value: UInt64) {
        append(tag)
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }

    private mutating func append(_ byte: UInt8) {
        bytes[count] = byte
        count += 1
    }
}
