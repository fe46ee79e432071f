internal import Keyspace

/// Reads the rows on the pages that pass the check, for a salvage.
extension LMDBCheck {
    typealias FoundRow = (key: [UInt8], row: [UInt8])

    /// Passes each table's rows in order, and nil in the place of a page that cannot be read.
    ///
    /// - Returns: The tables' names.
    static func readRows(
        of file: String,
        _ body: (_ table: String, FoundRow?) throws(BackendError) -> Void
    ) throws(BackendError) -> [String] {
        var check = try LMDBCheck(file)
        guard let (_, main) = try check.readHead() else { throw check.damage("no valid meta page") }
        let tables = try check.walk(main, .tables)
        for (name, table) in tables {
            try check.readRows(of: table) { row throws(BackendError) in try body(name, row) }
        }
        return tables.map(\.name)
    }

    private mutating func readRows(
        of table: Table,
        _ body: (FoundRow?) throws(BackendError) -> Void
    ) throws(BackendError) {
        var open = table.root == Table.none ? [] : [(page: table.root, depth: 1)]
        while let (number, depth) = open.popLast() {
            var rows: [FoundRow?] = []
            do throws(BackendError) {
                let entries = try readEntries(of: number, isLeaf: depth == table.depth, .rows)
                if depth == table.depth {
                    rows = try readRows(of: entries)
                } else {
                    open += entries.reversed().map { ($0.child, depth + 1) }
                }
            } catch {
                guard error.kind == .corrupted else { throw error }
                rows = [nil]
            }
            for row in rows { try body(row) }
        }
    }

    private mutating func readRows(of entries: [Entry]) throws(BackendError) -> [FoundRow?] {
        // Reading overflow pages overwrites the page buffer.
        let leaf = page
        var rows: [FoundRow?] = []
        for entry in entries {
            let key = Array(leaf[entry.offset + 8..<entry.value])
            guard entry.flags & Flag.overflow != 0 else {
                rows.append((key, Array(leaf[entry.value..<entry.value + entry.valueSize])))
                continue
            }
            let first: UInt64 = leaf.span.number(at: entry.value)
            try takeLarge(first, size: entry.valueSize)
            try readExactly(16 + entry.valueSize, of: first)
            rows.append((key, Array(page[16..<16 + entry.valueSize])))
        }
        return rows
    }
}
