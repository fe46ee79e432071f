import Encoding
import Raft

/// Reads the frames of one segment and classifies its end as clean, torn or corrupt.
///
/// After a power loss, any sectors of the unsynced writes may be zeros. A torn write therefore
/// appears as an all-zero sector inside a frame, as a frame that is all zeros from some byte on (if
/// the disk stopped mid-sector), or as a file that ends inside a frame. It must be in the last
/// segment, no further from the last written byte than is ever left unsynced. Anything else is
/// corruption. Corruption of the same shape in the last synced writes is indistinguishable from a
/// torn write.
struct SegmentReader {
    enum Step {
        case record(Record.Kind, data: Range<Int>)
        /// Zeros from here on.
        case end
        /// A torn write begins here.
        case torn
    }

    private struct Damage: Error {
        let reason: String
    }

    let path: String
    let bytes: [UInt8]
    private let isLast: Bool
    /// The start of the next frame; after a record, its end.
    private(set) var position = 0
    /// The start of the frame that `next` returned last.
    private(set) var frameStart = 0
    /// The running checksum of the records' data.
    private(set) var crc: CRC32C
    /// Whether the reader stopped at an unknown record type, which a newer etcd may have written.
    private(set) var stoppedAtUnknownRecord = false

    private static let sectorBytes = 512
    /// Larger than `WAL.unsyncedBytesMax`, because etcd writes larger batches.
    private static let tornBytesMax = 16 << 20

    /// `crc` is the previous segment's final checksum; nil for the first segment, whose own is
    /// trusted.
    init(path: String, bytes: [UInt8], isLast: Bool, crc: CRC32C?) {
        self.path = path
        self.bytes = bytes
        self.isLast = isLast
        self.crc = crc ?? CRC32C()
        expected = crc
    }

    private let expected: CRC32C?

    /// Reads the next record. `index` is the next expected entry, used only in errors.
    mutating func next(index: LogIndex) throws(WALError) -> Step {
        frameStart = position
        do throws(Damage) {
            return try step()
        } catch {
            throw damaged(error.reason, index: index)
        }
    }

    func damaged(_ reason: String, index: LogIndex) -> WALError {
        .corrupt(file: path, offset: Int64(frameStart), index: index, reason: reason)
    }

    private mutating func step() throws(Damage) -> Step {
        guard position + 8 <= bytes.count else { return try judgeEndOfFile() }
        let length = Bytes.load(bytes, at: position, as: UInt64.self)
        if length == 0 { return try judgeEnd() }

        let claimed = Int(length & (1 << 56 - 1))
        let padding = -claimed & 7
        guard length >> 56 == (padding == 0 ? 0 : 0x80 | UInt64(padding)), claimed > 0 else {
            return try judgeTorn(claimed: claimed, "invalid record length")
        }
        guard claimed <= bytes.count - position - 8 - padding else {
            return try judgeTorn(claimed: claimed, "record extends past the end of the file")
        }
        let body = (position + 8)..<(position + 8 + claimed)
        guard let record = Record(bytes, body) else {
            return try judgeTorn(claimed: claimed, "cannot decode record")
        }
        guard let kind = Record.Kind(rawValue: record.kind) else {
            stoppedAtUnknownRecord = true
            return try judgeTorn(claimed: claimed, "unknown record type \(record.kind)")
        }
        if kind == .crc {
            try check(checksum: record)
            crc = CRC32C(record.crc)
        } else {
            guard position > 0 else {
                throw Damage(reason: "segment does not start with a CRC record")
            }
            var rolled = crc
            rolled.update(bytes.span.extracting(record.data))
            guard rolled.value == record.crc else {
                return try judgeTorn(claimed: claimed, "record does not match its CRC")
            }
            crc = rolled
        }
        position = body.upperBound + padding
        return .record(kind, data: record.data)
    }

    private func check(checksum record: Record) throws(Damage) {
        guard record.data.isEmpty else {
            throw Damage(reason: "CRC record contains data")
        }
        if position > 0 || expected != nil {
            guard record.crc == crc.value else {
                throw Damage(reason: "CRC record does not match the preceding records")
            }
        }
    }

    /// Classifies a zero length: either the zeroed end of the segment, or a hole left by a power
    /// loss.
    private func judgeEnd() throws(Damage) -> Step {
        guard position > 0 else { throw Damage(reason: "the segment is empty") }
        let end = Bytes.endOfNonZero(in: bytes, position..<bytes.count)
        if end == position { return .end }
        guard isLast else {
            throw Damage(reason: "unexpected data after the end of a segment that is not the last")
        }
        let sectorEnd = (position / Self.sectorBytes + 1) * Self.sectorBytes
        guard Bytes.firstNonZero(in: bytes, position..<min(sectorEnd, bytes.count)) == nil else {
            throw Damage(reason: "record length is zero in a sector that was written")
        }
        guard end - position <= Self.tornBytesMax else {
            throw Damage(reason: "zeroed region is too far from the end to be a torn write")
        }
        return .torn
    }

    /// Classifies a file that ends here or inside a length field.
    private func judgeEndOfFile() throws(Damage) -> Step {
        guard position > 0 else { throw Damage(reason: "the segment is empty") }
        if Bytes.firstNonZero(in: bytes, position..<bytes.count) == nil { return .end }
        guard isLast else { throw Damage(reason: "file ends inside a record's length field") }
        return .torn
    }

    /// Classifies an invalid frame: returns `.torn`, or throws `reason` as corruption.
    private func judgeTorn(claimed: Int, _ reason: String) throws(Damage) -> Step {
        guard isLast, position > 0 else { throw Damage(reason: reason) }
        let body = position + 8
        let end = max(body, Bytes.endOfNonZero(in: bytes, position..<bytes.count))
        let isTorn: Bool
        var reach = Self.tornBytesMax
        switch Record.head(bytes, body..<end, claimed: claimed) {
        case .agrees:
            // A write can also stop inside the frame's padding.
            let frameEnd = body + claimed + (-claimed & 7)
            isTorn =
                end < body + claimed || bytes.count < frameEnd
                || hasZeroSector(body..<(body + claimed))
            reach += claimed
        case .cutOff:
            isTorn = true
        case .disagrees:
            isTorn = hasZeroSector(body..<(body + Record.headBytesMax))
        }
        guard isTorn else { throw Damage(reason: reason) }
        guard end - position <= reach else {
            throw Damage(reason: "\(reason), too far from the end to be a torn write")
        }
        return .torn
    }

    /// Whether any sector that `range` touches is all zeros, ignoring bytes before the range.
    private func hasZeroSector(_ range: Range<Int>) -> Bool {
        var at = range.lowerBound
        let end = min(range.upperBound, bytes.count)
        while at < end {
            let sectorEnd = min((at / Self.sectorBytes + 1) * Self.sectorBytes, bytes.count)
            if Bytes.firstNonZero(in: bytes, at..<sectorEnd) == nil { return true }
            at = sectorEnd
        }
        return false
    }
}
