internal import DiskIO
internal import Encoding
package import Keyspace

extension StoreFolder {
    /// Reads what is left of a damaged database, each bucket in order. It does without LMDB, which
    /// a damaged page can crash.
    ///
    /// - Throws: `.corrupted` if it cannot tell where rows are missing.
    package func readAroundDamage(
        _ body: (Bucket, SalvagedRow) throws(BackendError) -> Void
    ) throws(BackendError) {
        guard try content() == .current else { throw damage("the database has no checksums") }
        var reader = DamagedRows(folder: self)
        let names = try LMDBCheck.readRows(of: rows) { name, row throws(BackendError) in
            if name == Table.manifest.name { return try reader.readManifest(row) }
            guard let bucket = Bucket(rawValue: name) else { return }
            try body(bucket, reader.read(row, in: Table(bucket)))
        }
        for table in Table.ofBuckets {
            guard names.contains(table.name) else { throw damage("table \(table.name) is missing") }
            guard let expected = reader.manifest?.totals[table.rawValue],
                let found = reader.totals[table.rawValue], found != expected
            else { continue }
            throw damage("rows of table \(table.name) are missing, and it is unknown which")
        }
    }
}

private struct DamagedRows {
    let folder: StoreFolder
    private(set) var manifest: Manifest?
    /// Nil for a table with a damaged row.
    private(set) var totals: [Manifest.Total?] = Table.ofBuckets.map { _ in Manifest.Total() }
    private var values: (number: UInt32, file: (any DiskFile)?)?

    init(folder: StoreFolder) { self.folder = folder }

    mutating func readManifest(_ found: LMDBCheck.FoundRow?) throws(BackendError) {
        guard let (key, row) = found, Row.isIntact(row.span, key: key.span, in: .manifest) else {
            return
        }
        let bytes = Array(row[Row.valueStart...])
        manifest = try Manifest(bytes.span, in: folder.path)
    }

    mutating func read(_ found: LMDBCheck.FoundRow?, in table: Table) throws(BackendError)
        -> SalvagedRow
    {
        guard let (key, row) = found, Row.isIntact(row.span, key: key.span, in: table) else {
            totals[table.rawValue] = nil
            return found.flatMap { table == .key ? Self.identify($0.row, key: $0.key) : nil }
                ?? .lost
        }
        totals[table.rawValue]?.add(row.span, key: key.span)
        guard table == .key else { return .intact(key: key, value: Array(row[Row.valueStart...])) }
        let outline = Array(row[Row.outlineStart(in: row.span)...])
        guard let place = Row.place(in: row.span) else { return .intact(key: key, value: outline) }
        let record = try readRecord(at: place)
        if record.span.checksum == place.checksum { return .intact(key: key, value: record) }
        return Record.key(in: outline.span).map { .lostValue(key: key, clientKey: $0) } ?? .lost
    }

    /// Short or empty if the file is.
    private mutating func readRecord(at place: Row.Place) throws(BackendError) -> [UInt8] {
        let (disk, path) = (folder.disk, folder.values(place.file))
        if values?.number != place.file {
            let file = try folder.onDisk { () throws(DiskError) in
                try disk.status(path) == nil ? nil : disk.open(path, .read)
            }
            values = (place.file, file)
        }
        return try folder.onDisk { [file = values?.file] () throws(DiskError) in
            try file?.read(at: Int64(place.offset), count: Int(place.length)) ?? []
        }
    }

    /// The client's key is the record's first field, and has a checksum of its own.
    private static func identify(_ row: [UInt8], key: [UInt8]) -> SalvagedRow? {
        guard row.count > Row.recordStart else { return nil }
        let bytes = row.span
        var scanner = FieldScanner(bytes, Row.outlineStart(in: bytes)..<row.count)
        guard scanner.varint(bytes) != nil, let name = scanner.lengthDelimited(bytes),
            Row.keyChecksum(key.span, clientKey: bytes.extracting(name))
                == Row.keyChecksum(of: bytes)
        else { return nil }
        return .lostValue(key: key, clientKey: Array(row[name]))
    }
}
