/// Validates the rows of the `key` bucket in order.
package struct RecordValidator {
    /// The last row; nil before the first.
    package private(set) var previous: RecordKey?

    package init() {}

    /// The error that opening a keyspace would report for this row, or nil if the row is valid.
    package mutating func refusal(_ key: Span<UInt8>, _ value: Span<UInt8>) -> KeyspaceError? {
        do throws(KeyspaceError) {
            _ = try check(key, value)
            return nil
        } catch {
            return error
        }
    }

    mutating func check(
        _ key: Span<UInt8>,
        _ value: Span<UInt8>
    ) throws(KeyspaceError) -> (row: RecordKey, fields: RecordFields) {
        guard let row = RecordKey(key) else { throw corrupt(key, "not a revision") }
        if let previous, row.revision <= previous.revision {
            throw corrupt(key, "duplicate revision \(row.revision)")
        }
        guard row.revision.sub <= KeyHistory.maximalSub else {
            throw corrupt(key, "the sub-revision is too large")
        }
        previous = row
        if value.count == 0, !row.isTombstone { return (row, placeholder(row)) }
        guard let fields = RecordFields(value) else {
            throw corrupt(key, "the value is not a key-value record")
        }
        guard row.isTombstone || (fields.version > 0 && fields.modRevision == row.revision.main)
        else {
            throw corrupt(
                key,
                """
                version \(fields.version) and mod revision \(fields.modRevision) do not match the \
                record's key
                """
            )
        }
        return (row, fields)
    }

    /// Fields for the empty row left by a restore with `--bump-revision`. It is treated as a
    /// version of the empty key, which no request can name.
    private func placeholder(_ row: RecordKey) -> RecordFields {
        var fields = RecordFields()
        fields.version = 1
        fields.createRevision = row.revision.main
        fields.modRevision = row.revision.main
        return fields
    }

    private func corrupt(_ key: Span<UInt8>, _ reason: String) -> KeyspaceError {
        .corrupt(bucket: .key, key: [UInt8](copying: key), reason: reason)
    }
}
