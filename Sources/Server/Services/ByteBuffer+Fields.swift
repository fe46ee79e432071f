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
        writeInteger(number << 3)
        writeVarint(value)
    }

    /// Begins a length-delimited field. The caller writes the content.
    mutating func writeField(_ number: UInt8, length: Int) {
        writeInteger(number << 3 | 2)
        writeVarint(UInt64(length))
    }

    /// Writes field 1 of a response.
    mutating func writeHeader(_ header: ResponseHeader) {
        writeField(1, length: 0)
        let start = writerIndex
        writeField(1, varint: header.clusterID)
        writeField(2, varint: header.memberID)
        writeField(3, varint: UInt64(bitPattern: header.revision))
        writeField(4, varint: header.raftTerm)
        // Four fields of at most 11 bytes: the length fits one byte.
        setInteger(UInt8(writerIndex - start), at: start - 1)
    }

    mutating func writeSpan(_ bytes: Span<UInt8>) {
        guard !bytes.isEmpty else { return }
        _ = unsafe bytes.withUnsafeBufferPointer { unsafe writeBytes(UnsafeRawBufferPointer($0)) }
    }

    private mutating func writeVarint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            writeInteger(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        writeInteger(UInt8(truncatingIfNeeded: rest))
    }
}
