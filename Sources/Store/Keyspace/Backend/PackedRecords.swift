/// New rows of the `key` bucket in ascending order. They share one buffer, since a snapshot has
/// millions of them.
package struct PackedRecords: Sendable {
    /// Each row's key, then its value.
    private var bytes: [UInt8] = []
    private var ends: [(key: Int, value: Int)] = []

    package init() {}

    /// The size of the keys and values.
    package var byteCount: Int { bytes.count }
    package var count: Int { ends.count }

    /// - Parameter key: The bytes of a `RecordKey`.
    package mutating func append(_ key: Span<UInt8>, _ value: Span<UInt8>) {
        let keyEnd = bytes.count + key.count
        unsafe key.withUnsafeBufferPointer { unsafe bytes.append(contentsOf: $0) }
        unsafe value.withUnsafeBufferPointer { unsafe bytes.append(contentsOf: $0) }
        ends.append((keyEnd, bytes.count))
    }

    /// Keeps the memory for the next rows.
    package mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        ends.removeAll(keepingCapacity: true)
    }

    package func forEach(
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) throws(BackendError) -> Void
    ) throws(BackendError) {
        let all = bytes.span
        var start = 0
        for end in ends {
            try body(all.extracting(start..<end.key), all.extracting(end.key..<end.value))
            start = end.value
        }
    }

    /// The rows as a `WriteBatch` holds them.
    package func unpacked() throws(BackendError) -> [WriteBatch.Record] {
        var records: [WriteBatch.Record] = []
        try forEach { key, value in
            guard let row = RecordKey(key) else { fatalError("a packed row has no revision") }
            records.append(WriteBatch.Record(key: row, value: [UInt8](copying: value)))
        }
        return records
    }
}
