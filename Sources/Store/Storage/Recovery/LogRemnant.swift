package import DiskIO
import Encoding
package import Raft

/// The entries of a damaged WAL that continue a database: those after its consistent index, up to
/// the first that is lost. Damage before them does not matter.
///
/// Each record stores the running checksum. So the record after a bad one can be verified again,
/// and only a bad frame header costs two records.
///
/// A lost record may have overwritten earlier entries. So after damage, an entry is taken only if
/// it follows the database, or has the term of the entry before it: one leader wrote both.
package struct LogRemnant: Sendable {
    /// Nil if no segment's copy of it is intact.
    package private(set) var metadata: [UInt8]?
    package private(set) var entries: [Entry] = []
    /// The term of the database's last entry. If that was unknown, the last that the WAL shows.
    package private(set) var appliedTerm: Term

    private let applied: LogIndex
    private let knowsTerm: Bool
    private var crc = CRC32C()
    /// No record was lost or refused since the last entry that was taken.
    private var isUnbroken = false

    /// Reads every segment, and changes nothing.
    ///
    /// - Parameter term: Zero if the database does not record it, as before etcd 3.5.
    package init(
        in directory: String,
        on disk: any Disk,
        after applied: LogIndex,
        term: Term
    ) throws(DiskError) {
        self.applied = applied
        appliedTerm = term
        knowsTerm = term > .zero
        let names: [SegmentName] = try disk.list(directory).compactMap(SegmentName.init)
        for name in names.sorted(by: { $0.sequence < $1.sequence }) {
            let path = Path.join(directory, name.description)
            read(segment: try disk.read(path, maxSize: WALScan.segmentBytesMax))
        }
    }

    private mutating func read(segment bytes: [UInt8]) {
        let end = Bytes.endOfNonZero(in: bytes, 0..<bytes.count)
        var position = 0
        while position < end {
            guard let (record, next) = Self.frame(in: bytes, at: position) else {
                // Frames are aligned.
                position += 8
                isUnbroken = false
                continue
            }
            var rolled = crc
            rolled.update(bytes.span.extracting(record.data))
            crc = CRC32C(record.crc)
            position = next
            if rolled.value != record.crc {
                isUnbroken = false
            } else if record.kind == Record.Kind.metadata.rawValue {
                metadata = metadata ?? Array(bytes[record.data])
            } else if record.kind == Record.Kind.entry.rawValue {
                isUnbroken = take(bytes[record.data])
            }
        }
    }

    /// The record at this offset, and the offset of the next one.
    private static func frame(in bytes: [UInt8], at position: Int) -> (Record, Int)? {
        let body = position + 8
        guard body <= bytes.count else { return nil }
        let length = Bytes.load(bytes, at: position, as: UInt64.self)
        let claimed = Int(length & (1 << 56 - 1))
        let padding = -claimed & 7
        let mark: UInt64 = padding == 0 ? 0 : 0x80 | UInt64(padding)
        guard claimed > 0, length >> 56 == mark, claimed <= bytes.count - body,
            let record = Record(bytes, body..<(body + claimed)),
            Record.Kind(rawValue: record.kind) != nil
        else { return nil }
        return (record, body + claimed + padding)
    }

    /// Returns false if the entry does not continue the log.
    private mutating func take(_ data: ArraySlice<UInt8>) -> Bool {
        // The checksum does not cover a record's type, and a hard state can decode as an entry.
        guard let entry = try? Entry(decoding: data), entry.kind == .normal || !entry.data.isEmpty
        else { return false }
        guard entry.index > applied else {
            entries = []
            if !knowsTerm { appliedTerm = entry.term }
            return true
        }
        let kept = Int(clamping: entry.index.rawValue - applied.rawValue - 1)
        guard kept <= entries.count else { return false }
        let before: Term = kept == 0 ? appliedTerm : entries[kept - 1].term
        let follows: Bool = kept == 0 || isUnbroken || entry.term == before
        guard follows, entry.term >= before else { return false }
        entries.removeLast(entries.count - kept)
        entries.append(entry)
        return true
    }
}
