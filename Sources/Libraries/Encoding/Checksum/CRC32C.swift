private import CChecksum

/// The Castagnoli checksum (RFC 3720, appendix B.4), which etcd uses for its WAL and for `HashKV`.
///
/// Uses the CPU's CRC instruction if available, and slicing-by-16 tables otherwise.
package struct CRC32C: Hashable, Sendable {
    /// The checksum of the bytes added so far; 0 for no bytes.
    package private(set) var value: UInt32

    /// Continues from the checksum of earlier bytes.
    package init(_ value: UInt32 = 0) {
        self.value = value
    }

    package mutating func update(_ bytes: [UInt8]) {
        update(bytes.span)
    }

    package mutating func update(_ bytes: Span<UInt8>) {
        guard Self.hasInstruction else { return updateByTable(bytes) }
        let start = value
        value = unsafe bytes.withUnsafeBytes { buffer in
            unsafe cchecksum_crc32c(start, buffer.baseAddress, buffer.count)
        }
    }

    private static let hasInstruction: Bool = cchecksum_has_crc32c()

    /// The fallback of `update`, which tests call on every processor.
    package mutating func updateByTable(_ bytes: Span<UInt8>) {
        let start = value
        value = unsafe bytes.withUnsafeBytes { unsafe Self.roll(start, $0) }
    }

    /// Table `k` holds, at `k * 256 + byte`, the checksum of `byte` followed by `k` zero bytes.
    private static let tables: [UInt32] = {
        let polynomial: UInt32 = 0x82F6_3B78
        var tables: [UInt32] = (0..<256).map { byte in
            (0..<8).reduce(UInt32(byte)) { rest, _ in
                rest & 1 == 1 ? (rest >> 1) ^ polynomial : rest >> 1
            }
        }
        for index in 256..<(16 * 256) {
            let before = tables[index - 256]
            tables.append((before >> 8) ^ tables[Int(before & 0xFF)])
        }
        return tables
    }()

    private static func roll(_ start: UInt32, _ bytes: UnsafeRawBufferPointer) -> UInt32 {
        unsafe tables.withUnsafeBufferPointer { table in
            var crc = ~start
            var at = 0
            let count = bytes.count
            while at + 16 <= count {
                let low = unsafe word(bytes, at) ^ UInt64(crc)
                let high = unsafe word(bytes, at + 8)
                crc = unsafe eight(table, low, 8) ^ eight(table, high, 0)
                at += 16
            }
            while at < count {
                let byte = unsafe UInt8(truncatingIfNeeded: crc) ^ bytes[at]
                crc = unsafe (crc >> 8) ^ table[Int(byte)]
                at += 1
            }
            return ~crc
        }
    }

    @inline(__always)
    private static func word(_ bytes: UnsafeRawBufferPointer, _ at: Int) -> UInt64 {
        UInt64(littleEndian: unsafe bytes.loadUnaligned(fromByteOffset: at, as: UInt64.self))
    }

    /// The CRC contribution of eight bytes that are followed by `behind` more bytes in their
    /// 16-byte block.
    @inline(__always)
    private static func eight(
        _ table: UnsafeBufferPointer<UInt32>,
        _ word: UInt64,
        _ behind: Int
    ) -> UInt32 {
        let base = behind * 256
        return unsafe table[base + 7 * 256 + Int(word & 0xFF)]
            ^ table[base + 6 * 256 + Int((word >> 8) & 0xFF)]
            ^ table[base + 5 * 256 + Int((word >> 16) & 0xFF)]
            ^ table[base + 4 * 256 + Int((word >> 24) & 0xFF)]
            ^ table[base + 3 * 256 + Int((word >> 32) & 0xFF)]
            ^ table[base + 2 * 256 + Int((word >> 40) & 0xFF)]
            ^ table[base + 1 * 256 + Int((word >> 48) & 0xFF)]
            ^ table[base + Int(word >> 56)]
    }
}
