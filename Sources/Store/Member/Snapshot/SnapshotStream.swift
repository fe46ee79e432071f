package import Keyspace
package import Raft
import Storage

/// A snapshot as a sequence of rows. Unlike a bbolt file, it can be sent while it is read and
/// loaded while it arrives, so neither member needs a temporary file.
///
///     a row      the lengths of its bucket's name, key and value (4 bytes each, big-endian), then
///                these three
///     the end    three lengths of zero
package enum SnapshotStream {
    private static let headerBytes = 12
    /// Larger than any row that a member stores.
    private static let maxRowBytes = 512 << 20

    @safe
    package final class Encoder: @unchecked Sendable {  // one thread at a time
        private let view: any BackendView
        private var buckets = Bucket.allCases[...]
        private var nextKey: [UInt8] = []

        /// The caller closes the view.
        package init(_ view: any BackendView) {
            self.view = view
        }

        /// The Raft snapshot metadata for these rows.
        package func snapshot(data: [UInt8]) throws(SnapshotError) -> Snapshot {
            var meta = SnapshotMeta()
            var fits = true
            do throws(BackendError) {
                try view.scan(.meta, from: []) { key, value in
                    fits = meta.add([UInt8](copying: key), [UInt8](copying: value))
                    return fits
                }
            } catch {
                throw .backend(error)
            }
            guard fits else { throw SnapshotFile.tooMuchMeta }
            return try meta.summary(size: 0).snapshot(data: data)
        }

        /// The next rows, until they exceed `size` bytes. Empty after the end.
        package func next(size: Int) throws(BackendError) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(size + size / 4)
            while let bucket = buckets.first {
                let name = Array(bucket.rawValue.utf8)
                var resumeKey: [UInt8]?
                try view.scan(bucket, from: nextKey) { key, value in
                    guard bytes.count <= size else {
                        resumeKey = [UInt8](copying: key)
                        return false
                    }
                    let lengths = (
                        UInt32(name.count).bigEndian, UInt32(key.count).bigEndian,
                        UInt32(value.count).bigEndian
                    )
                    unsafe withUnsafeBytes(of: lengths) { unsafe bytes.append(contentsOf: $0) }
                    bytes.append(copying: name.span)
                    bytes.append(copying: key)
                    bytes.append(copying: value)
                    return true
                }
                nextKey = resumeKey ?? []
                if resumeKey != nil { break }
                buckets.removeFirst()
                if buckets.isEmpty { bytes += repeatElement(0, count: headerBytes) }
            }
            return bytes
        }
    }

    /// Fills an empty backend. After an error, the backend must be discarded.
    package struct Loader {
        private var load: SnapshotLoad
        /// The start of a row whose end has not arrived.
        private var pending: [UInt8] = []
        private var hasEnded = false
        /// The last row's bucket, which is usually the next one's too.
        private var last: (name: [UInt8], bucket: Bucket?) = ([], nil)

        package init(into backend: any Backend) throws(SnapshotError) {
            load = try SnapshotLoad(backend) { _ in }
        }

        package mutating func add(_ piece: [UInt8]) throws(SnapshotError) {
            var bytes = exchange(&pending, with: [])
            bytes += piece
            var start = 0
            while !hasEnded, let end = try addRow(at: start, in: bytes.span) { start = end }
            bytes.removeFirst(start)
            guard !hasEnded || bytes.isEmpty else { throw .stream("data follows its end") }
            pending = bytes
        }

        /// Commits the last rows, if they are the state that Raft's message describes.
        package mutating func finish(as expected: Snapshot) throws(SnapshotError) {
            guard hasEnded else { throw .stream("it is truncated") }
            let index = try load.finish(size: 0, ignoredBuckets: []).consistentIndex
            guard index == expected.index else {
                throw .otherIndex(file: index, message: expected.index)
            }
        }

        /// Returns where the row ends, or nil if it is incomplete.
        private mutating func addRow(
            at start: Int,
            in bytes: Span<UInt8>
        ) throws(SnapshotError) -> Int? {
            let name = start + headerBytes
            guard name <= bytes.count else { return nil }
            let key = name + Self.length(at: start, in: bytes)
            let value = key + Self.length(at: start + 4, in: bytes)
            let end = value + Self.length(at: start + 8, in: bytes)
            guard end - start <= maxRowBytes else { throw .stream("a row is too large") }
            guard end <= bytes.count else { return nil }
            hasEnded = end == name
            // As in a file, the buckets of a later release are left out.
            if let bucket = bucket(named: bytes.extracting(name..<key)) {
                try load.add(bucket, bytes.extracting(key..<value), bytes.extracting(value..<end))
            }
            return end
        }

        private static func length(at offset: Int, in bytes: Span<UInt8>) -> Int {
            var length = 0
            for position in offset..<offset + 4 { length = length << 8 | Int(bytes[position]) }
            return length
        }

        private mutating func bucket(named name: Span<UInt8>) -> Bucket? {
            if !last.name.span.isEqual(to: name) {
                let copy = [UInt8](copying: name)
                last = (copy, Bucket(rawValue: String(decoding: copy, as: UTF8.self)))
            }
            return last.bucket
        }
    }
}
