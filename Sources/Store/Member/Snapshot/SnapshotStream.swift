package import Keyspace
package import Raft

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
                    for length in [name.count, key.count, value.count] {
                        for shift in stride(from: 24, through: 0, by: -8) {
                            bytes.append(UInt8(truncatingIfNeeded: length >> shift))
                        }
                    }
                    bytes += name
                    bytes += [UInt8](copying: key)
                    bytes += [UInt8](copying: value)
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

        package init(into backend: any Backend) throws(SnapshotError) {
            load = try SnapshotLoad(backend) { _ in }
        }

        package mutating func add(_ piece: [UInt8]) throws(SnapshotError) {
            var bytes = exchange(&pending, with: [])
            bytes += piece
            var start = 0
            while !hasEnded, let end = try addRow(at: start, in: bytes) { start = end }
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
            in bytes: [UInt8]
        ) throws(SnapshotError) -> Int? {
            func length(_ field: Int) -> Int {
                bytes[(start + 4 * field)...].prefix(4).reduce(0) { $0 << 8 | Int($1) }
            }
            let name = start + headerBytes
            guard name <= bytes.count else { return nil }
            let key = name + length(0)
            let value = key + length(1)
            let end = value + length(2)
            guard end - start <= maxRowBytes else { throw .stream("a row is too large") }
            guard end <= bytes.count else { return nil }
            hasEnded = end == name
            // As in a file, the buckets of a later release are left out.
            if let bucket = Bucket(rawValue: String(decoding: bytes[name..<key], as: UTF8.self)) {
                let span = bytes.span
                try load.add(bucket, span.extracting(key..<value), span.extracting(value..<end))
            }
            return end
        }
    }
}
