/// Buffers rows of the `key` bucket while the index is rebuilt at startup.
///
/// Rows arrive in revision order, so their keys are in roughly random order. Inserting them in key
/// order instead reuses the same index pages, which is several times faster.
struct IndexLoadBuffer {
    private struct Row {
        let key: Range<Int>
        let row: RecordKey
        let hasLease: Bool
        let version: Int64
        let createRevision: Int64
    }

    /// A sort entry: eight bytes of a row's key as a big-endian integer, and the row's position.
    private struct SortEntry {
        var head: UInt64
        let position: UInt32
    }

    private var keys: [UInt8] = []
    private var rows: [Row] = []
    /// The length of the prefix shared by all keys.
    private var prefixCount = 0

    /// The buffer takes a small part of what the index does, so that a member starts in the memory
    /// that it ran in.
    private var mostBytes = IndexLoadBuffer.leastBytes
    private static let leastBytes = 1 << 20

    var isFull: Bool { keys.count + rows.count * MemoryLayout<Row>.stride >= mostBytes }

    /// Rows must be added in revision order.
    mutating func add(_ key: Span<UInt8>, _ row: RecordKey, _ fields: RecordFields) {
        let start = keys.count
        for position in key.indices { keys.append(key[position]) }
        let range = start..<keys.count
        prefixCount = rows.isEmpty ? range.count : sharedCount(key)
        rows.append(
            Row(
                key: range,
                row: row,
                hasLease: fields.lease != 0,
                version: fields.version,
                createRevision: fields.createRevision
            )
        )
    }

    /// How many bytes of the common prefix `key` shares.
    private func sharedCount(_ key: Span<UInt8>) -> Int {
        let all = keys.span
        let most = min(prefixCount, key.count)
        var shared = 0
        while shared < most, all[shared] == key[shared] { shared += 1 }
        return shared
    }

    /// Inserts all rows into the index and empties the buffer.
    mutating func move(to index: inout KeyIndex) {
        copy(to: &index)
        mostBytes = min(max(index.size.bytes / 12, Self.leastBytes), 32 << 20)
        keys.removeAll(keepingCapacity: true)
        rows.removeAll(keepingCapacity: true)
    }

    private func copy(to index: inout KeyIndex) {
        let bytes = keys.span
        for next in order() {
            let row = rows[Int(next.position)]
            index.restore(
                bytes.extracting(row.key),
                row.row,
                version: row.version,
                createRevision: row.createRevision,
                hasLease: row.hasLease
            )
        }
    }

    /// The rows by their keys; those of one key in the order of revisions.
    ///
    /// It sorts by eight bytes at a time. Comparing whole keys would read two places in memory
    /// for most comparisons, because Kubernetes' keys share long prefixes.
    private func order() -> [SortEntry] {
        let bytes = keys.span
        var order = rows.indices.map { SortEntry(head: 0, position: UInt32($0)) }
        var ties = [(range: order.indices, offset: prefixCount)]
        while let (range, offset) = ties.popLast() {
            // Keys that still tie at their ends differ at most in trailing zeros.
            let isPastEnd = order[range].allSatisfy { rows[Int($0.position)].key.count <= offset }
            for index in range {
                let key = rows[Int(order[index].position)].key
                order[index].head =
                    isPastEnd
                    ? UInt64(key.count) : bytes.extracting(key.dropFirst(offset)).bigEndianPrefix
            }
            order[range].sort { ($0.head, $0.position) < ($1.head, $1.position) }
            if isPastEnd { continue }
            var start = range.lowerBound
            for end in start + 1...range.upperBound {
                if end < range.upperBound, order[end].head == order[start].head { continue }
                if end - start > 1 { ties.append((start..<end, offset + 8)) }
                start = end
            }
        }
        return order
    }
}

extension Span<UInt8> {
    /// The first eight bytes, padded with zeros, as a big-endian integer.
    var bigEndianPrefix: UInt64 {
        var number: UInt64 = 0
        var shift: UInt64 = 56
        for position in 0..<Swift.min(count, 8) {
            number |= UInt64(self[position]) << shift
            shift &-= 8
        }
        return number
    }
}
