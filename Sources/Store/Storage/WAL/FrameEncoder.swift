import Encoding
import Raft

/// Turns records into frames, collected in one buffer that is used again for every write.
///
/// A frame is an 8-byte little-endian length, the record and zeros up to a multiple of eight. The
/// low 56 bits of the length count the record's bytes; with padding, the highest byte is 0x80 plus
/// the number of zeros. So a record of 13 bytes is
///
///     0d 00 00 00 00 00 00 83 | 13 bytes | 00 00 00
///
/// and since frames are aligned, a sector boundary never cuts a length.
struct FrameEncoder {
    private(set) var buffer: [UInt8] = []
    private(set) var crc: CRC32C
    /// The data of the current record, without an entry's payload.
    private var data: [UInt8] = []

    init(crc: CRC32C) {
        self.crc = crc
    }

    mutating func append(_ entry: Entry) {
        data.removeAll(keepingCapacity: true)
        entry.encodePrefix(into: &data)
        crc.update(data)
        crc.update(entry.data)
        frame(.entry, hasData: true, payload: entry.data)
    }

    mutating func append(_ state: HardState) {
        data.removeAll(keepingCapacity: true)
        state.encode(into: &data)
        crc.update(data)
        frame(.state, hasData: true)
    }

    mutating func append(_ marker: WAL.Marker) {
        data.removeAll(keepingCapacity: true)
        marker.encode(into: &data)
        crc.update(data)
        frame(.snapshot, hasData: true)
    }

    mutating func append(metadata: [UInt8]) {
        data.removeAll(keepingCapacity: true)
        data.append(contentsOf: metadata)
        crc.update(data)
        frame(.metadata, hasData: !metadata.isEmpty)
    }

    /// Appends the running checksum. As a segment's first record, it chains it to the previous one.
    mutating func appendChecksum() {
        data.removeAll(keepingCapacity: true)
        frame(.crc, hasData: false)
    }

    /// Empties the buffer after a write, and frees it if a large batch inflated it.
    mutating func clear() {
        if buffer.capacity > Self.bufferBytesKept {
            buffer = []
        } else {
            buffer.removeAll(keepingCapacity: true)
        }
    }

    private static let bufferBytesKept = 4 << 20

    private mutating func frame(_ kind: Record.Kind, hasData: Bool, payload: [UInt8] = []) {
        var head: InlineHead = InlineHead()
        head.append(1 << 3)
        head.append(UInt8(truncatingIfNeeded: kind.rawValue))
        head.append(2 << 3)
        head.append(varint: UInt64(crc.value))
        if hasData {
            head.append(3 << 3 | 2)
            head.append(varint: UInt64(data.count + payload.count))
        }
        let count = head.count + data.count + payload.count
        let padding = -count & 7
        buffer.append(
            littleEndian: UInt64(count)
                | (padding == 0 ? 0 : (0x80 | UInt64(padding)) << 56)
        )
        for at in 0..<head.count {
            buffer.append(head[at])
        }
        buffer.append(contentsOf: data)
        buffer.append(contentsOf: payload)
        for _ in 0..<padding {
            buffer.append(0)
        }
    }
}

/// The few bytes before a record's data, without an allocation.
private struct InlineHead {
    private var bytes: [20 of UInt8] = .init(repeating: 0)
    private(set) var count = 0

    subscript(_ at: Int) -> UInt8 { bytes[at] }

    mutating func append(_ byte: UInt8) {
        bytes[count] = byte
        count += 1
    }

    mutating func append(varint value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }
}
