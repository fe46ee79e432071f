internal import Encoding
internal import Keyspace
internal import Storage

/// The bytes that LMDB stores under a key. Numbers are little-endian, and checksums are CRC-32C.
///
///     other tables    checksum (4), the value
///     table `key`     checksum (4), key checksum (4), 0, the record
///                     checksum (4), key checksum (4), 1, `Place` (16), the record without value
///
/// The checksum covers the table, LMDB's key and the rest of the row. The key checksum covers
/// LMDB's key and the client's. Only a salvage reads it, to learn which key a damaged row belonged
/// to.
enum Row {
    static let valueStart = 4
    static let recordStart = 9
    private static let placedRecordStart = recordStart + 16

    /// A value of this size or more goes into a value file.
    static let largeValueBytes = 512

    /// Where a record is in the value files.
    struct Place {
        var file: UInt32
        var offset: UInt32
        var length: UInt32
        var checksum: UInt32

        func append(to row: inout [UInt8]) {
            for number in [file, offset, length, checksum] { row.append(littleEndian: number) }
        }
    }

    static func checksum(of row: Span<UInt8>) -> UInt32 { row.number(at: 0) }

    static func isIntact(_ row: Span<UInt8>, key: Span<UInt8>, in table: Table) -> Bool {
        row.count >= (table == .key ? recordStart : valueStart)
            && checksum(of: row) == expectedChecksum(of: row, key: key, in: table)
    }

    private static func expectedChecksum(of row: Span<UInt8>, key: Span<UInt8>, in table: Table)
        -> UInt32
    {
        var checksum = CRC32C(UInt32(table.rawValue << 16 | key.count))
        checksum.update(key)
        checksum.update(row.extracting(valueStart...))
        return checksum.value
    }

    /// Fills in the checksum of a finished row.
    static func seal(_ row: inout [UInt8], key: Span<UInt8>, in table: Table) {
        let checksum = expectedChecksum(of: row.span, key: key, in: table)
        for index in 0..<4 { row[index] = UInt8(truncatingIfNeeded: checksum >> (8 * index)) }
    }

    // MARK: Table `key`

    /// Begins a row anew, up to where the record or its outline goes.
    static func begin(_ row: inout [UInt8], keyChecksum: UInt32, place: Place?) {
        row.removeAll(keepingCapacity: true)
        row.append(littleEndian: UInt64(keyChecksum) << 32)
        row.append(place == nil ? 0 : 1)
        place?.append(to: &row)
    }

    static func keyChecksum(of row: Span<UInt8>) -> UInt32 { row.number(at: 4) }

    static func keyChecksum(_ key: Span<UInt8>, clientKey: Span<UInt8>) -> UInt32 {
        var checksum = CRC32C()
        checksum.update(key)
        checksum.update(clientKey)
        return checksum.value
    }

    /// Nil if the row holds the whole record.
    static func place(in row: Span<UInt8>) -> Place? {
        guard row.count >= placedRecordStart, row[recordStart - 1] == 1 else { return nil }
        return Place(
            file: row.number(at: recordStart),
            offset: row.number(at: recordStart + 4),
            length: row.number(at: recordStart + 8),
            checksum: row.number(at: recordStart + 12)
        )
    }

    /// Where the record begins, which lacks its value if the row has a place.
    static func outlineStart(in row: Span<UInt8>) -> Int {
        place(in: row) == nil ? recordStart : placedRecordStart
    }
}

extension Span<UInt8> {
    func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Number {
        Number(
            littleEndian: unsafe bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: Number.self)
        )
    }

    var checksum: UInt32 {
        var checksum = CRC32C()
        checksum.update(self)
        return checksum.value
    }
}
