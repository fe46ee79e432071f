package import DiskIO
import Encoding
package import Raft

/// Reads synced entries from a WAL that is being written. Any thread may use it.
///
/// An index and a term identify an entry, so the reader takes the first record that has both, and
/// passes over overwritten ones. Writing an entry overwrites all later ones, so the next entry
/// always follows somewhere after that record.
package struct WALReader: Sendable {
    /// Where a read ended. A read that continues from it need not search its segment again.
    package struct Cursor: Sendable {
        fileprivate let next: LogIndex
        fileprivate let sequence: UInt64
        fileprivate let offset: Int64
        fileprivate let crc: UInt32
    }

    package struct Read: Sendable {
        package let request: EntryRequest
        package let cursor: Cursor?

        package init(_ request: EntryRequest, from cursor: Cursor?) {
            self.request = request
            self.cursor = cursor
        }
    }

    package struct Page: Sendable {
        /// At least one.
        package let entries: [Entry]
        package let cursor: Cursor
    }

    package let disk: any Disk
    package let directory: String

    package init(on disk: any Disk, directory: String) {
        self.disk = disk
        self.directory = directory
    }

    /// Fails if the entries are damaged or have been released.
    package func perform(_ read: Read) throws(WALError) -> Page {
        let names: [SegmentName]
        do throws(DiskError) {
            names = try disk.list(directory).compactMap(SegmentName.init)
        } catch {
            throw .disk(error)
        }
        let request = read.request
        // When that segment began, the log ended before the first entry.
        var sequence = names.last(where: { $0.firstIndex <= request.first })?.sequence ?? .max
        var cursor: Cursor?
        if let known = read.cursor, known.next == request.first, known.sequence >= sequence {
            cursor = known
            sequence = known.sequence
        }
        var terms = request.terms[...]
        var entries: [Entry] = []
        var next = request.first
        var size = 0
        for name in names where name.sequence >= sequence {
            var frames = try Frames(on: disk, Path.join(directory, name.description))
            defer { frames.file.close() }
            if let cursor, cursor.sequence == name.sequence {
                frames.offset = cursor.offset
                frames.crc = CRC32C(cursor.crc)
            }
            while let run = terms.first, let entry = try frames.nextEntry(wanted: next) {
                guard entry.index == next, entry.term == run.term else { continue }
                entries.append(entry)
                size += entry.encodedSize
                next = next + 1
                if entry.index == run.last { terms = terms.dropFirst() }
                guard terms.isEmpty || size >= request.maxSize else { continue }
                let end = Cursor(
                    next: next,
                    sequence: name.sequence,
                    offset: frames.offset,
                    crc: frames.crc.value
                )
                return Page(entries: entries, cursor: end)
            }
        }
        throw .corrupt(file: directory, offset: 0, index: next, reason: "the entry is missing")
    }
}

/// The frames of one segment, read a piece at a time. The caller stops before the unsynced end, so
/// there are no torn writes to recognize, as `SegmentReader` does.
private struct Frames {
    let file: any DiskFile
    /// The start of the next frame, and the checksum there.
    var offset: Int64 = 0
    var crc = CRC32C()
    private let size: Int64
    private var buffer: [UInt8] = []
    /// Where `offset` is in `buffer`.
    private var position = 0

    private static let pieceBytes = 256 << 10

    init(on disk: any Disk, _ path: String) throws(WALError) {
        (file, size) = try Self.open(on: disk, path)
    }

    private static func open(
        on disk: any Disk,
        _ path: String
    ) throws(WALError) -> (any DiskFile, Int64) {
        do throws(DiskError) {
            let size = try disk.status(path)?.size ?? 0
            return (try disk.open(path, .read), size)
        } catch {
            throw .disk(error)
        }
    }

    /// Nil at the end of the segment. `wanted` is used only in errors.
    mutating func nextEntry(wanted: LogIndex) throws(WALError) -> Entry? {
        while try fill(8) {
            let length = Int(Bytes.load(buffer, at: position, as: UInt64.self) & (1 << 56 - 1))
            if length == 0 { return nil }
            let frameBytes = 8 + length + (-length & 7)
            guard try fill(frameBytes) else { throw damage("invalid record length", wanted) }
            let bytes = buffer
            guard let record = Record(bytes, (position + 8)..<(position + 8 + length)) else {
                throw damage("cannot decode record", wanted)
            }
            if record.kind == Record.Kind.crc.rawValue {
                crc = CRC32C(record.crc)
            } else {
                crc.update(bytes.span.extracting(record.data))
            }
            guard crc.value == record.crc else {
                throw damage("record does not match its CRC", wanted)
            }
            position += frameBytes
            offset += Int64(frameBytes)
            guard record.kind == Record.Kind.entry.rawValue else { continue }
            guard let entry = try? Entry(decoding: bytes[record.data]) else {
                throw damage("an entry cannot be read", wanted)
            }
            return entry
        }
        return nil
    }

    /// Buffers `count` bytes from `offset` on. Returns false if the file ends before that.
    private mutating func fill(_ count: Int) throws(WALError) -> Bool {
        if buffer.count - position >= count { return true }
        let left = Int(size - offset)
        guard count <= left else { return false }
        do throws(DiskError) {
            buffer = try file.read(at: offset, count: min(left, max(count, Self.pieceBytes)))
        } catch {
            throw .disk(error)
        }
        position = 0
        return buffer.count >= count
    }

    private func damage(_ reason: String, _ index: LogIndex) -> WALError {
        .corrupt(file: file.path, offset: offset, index: index, reason: reason)
    }
}
