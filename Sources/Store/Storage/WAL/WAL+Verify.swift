package import DiskIO
import Encoding
import Raft

extension WAL {
    /// Verifies the frames and checksums of the last segment, and changes nothing. A torn write at
    /// its end is not an error.
    ///
    /// - Returns: The highest log index that the segment mentions. Nil when there is no segment,
    ///   or when it holds a record that this version does not understand.
    package static func verifyLastSegment(
        on disk: any Disk,
        directory: String
    ) throws(WALError) -> UInt64? {
        var highest: UInt64
        var reader: SegmentReader
        do throws(DiskError) {
            guard try disk.status(directory) != nil,
                let name = try disk.list(directory).compactMap(SegmentName.init).last
            else { return nil }
            let path = Path.join(directory, name.description)
            let bytes = try disk.read(path, maxSize: WALScan.segmentBytesMax)
            reader = SegmentReader(path: path, bytes: bytes, isLast: true, crc: nil)
            highest = max(name.firstIndex.rawValue, 1) - 1
        } catch {
            throw .disk(error)
        }
        do throws(WALError) {
            while true {
                let step = try reader.next(index: LogIndex(rawValue: highest &+ 1))
                guard case .record(let kind, let data) = step else { break }
                guard let found = logIndex(in: kind, reader.bytes, data) else { return nil }
                highest = max(highest, found)
            }
        } catch {
            guard reader.stoppedAtUnknownRecord else { throw error }
        }
        return reader.stoppedAtUnknownRecord ? nil : highest
    }

    /// The index of an entry or a snapshot marker, or the commit index of a hard state; 0 for other
    /// records, and nil for one that is not protobuf. Other fields are not interpreted.
    private static func logIndex(
        in kind: Record.Kind,
        _ bytes: [UInt8],
        _ data: Range<Int>
    ) -> UInt64? {
        let number: UInt64
        switch kind {
        case .entry, .state: number = 3
        case .snapshot: number = 1
        case .metadata, .crc: return 0
        }
        var scanner = FieldScanner(bytes.span, data)
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes.span) else { return nil }
            if field.number == number, case .varint(let value) = field.value { return value }
        }
        return 0
    }
}
