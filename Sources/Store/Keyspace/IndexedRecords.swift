/// The first records of a keys-only range, encoded from the index so that the backend is not read.
/// A record that the index cannot describe, because it is old or has a lease, is left empty.
struct IndexedRecords: Sendable {
    /// Reads hold this memory before the budget for large responses admits them.
    private static let mostBytes = 1 << 20

    /// Four tags, each with a varint.
    private static let overhead = 44

    /// Grown ahead of the records, because appending byte by byte would take most of the time.
    private var bytes: [UInt8] = []
    private var size = 0
    private var ends: [UInt32] = []

    /// Call for each version of the range, in order.
    mutating func add(
        _ version: Revision,
        of history: KeyHistory,
        at position: Int,
        in page: IndexPage
    ) {
        guard size + 4 * ends.count < Self.mostBytes else { return }
        if history.describes(version) {
            let key = page.keys[position]
            let needed = size + key.count + Self.overhead
            if bytes.count < needed { bytes += repeatElement(0, count: needed) }
            var end = size
            var target = bytes.mutableSpan
            /// Like a stored record, it omits a field that is zero.
            @inline(__always)
            func write(_ tag: UInt8, _ value: Int64, to target: inout MutableSpan<UInt8>) {
                guard value != 0 else { return }
                target[end] = tag
                var rest = UInt64(bitPattern: value)
                while rest >= 0x80 {
                    end += 1
                    target[end] = UInt8(truncatingIfNeeded: rest) | 0x80
                    rest >>= 7
                }
                target[end + 1] = UInt8(truncatingIfNeeded: rest)
                end += 2
            }
            write(0x0A, Int64(key.count), to: &target)
            let source = key.span
            for offset in source.indices { target[end + offset] = source[offset] }
            end += source.count
            write(0x10, history.createRevision, to: &target)
            write(0x18, version.main, to: &target)
            write(0x20, history.version, to: &target)
            size = end
        }
        ends.append(UInt32(size))
    }

    /// Passes the record at a position of the range, and returns its size; nil if it is not here.
    func pass(_ position: Int, to body: RecordParts) -> Int? {
        guard position < ends.count else { return nil }
        let range = (position == 0 ? 0 : Int(ends[position - 1]))..<Int(ends[position])
        guard !range.isEmpty else { return nil }
        let all = bytes.span
        body(all.extracting(range), all.extracting(0..<0))
        return range.count
    }
}
