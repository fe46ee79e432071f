internal import Encoding
internal import Keyspace

/// Checks rows and values, for whatever reads them.
final class RowCheck {
    private let folder: StoreFolder
    private let files: [UInt32: ValueFile]
    /// The last file that was used. Records that are read together were mostly written together.
    private var last: (number: UInt32, file: ValueFile)?

    init(_ folder: StoreFolder, _ files: [UInt32: ValueFile]) {
        self.folder = folder
        self.files = files
    }

    func verify(_ row: Span<UInt8>, key: Span<UInt8>, in table: Table) throws(BackendError) {
        if Row.isIntact(row, key: key, in: table) { return }
        throw folder.damage("the checksum of \(Self.describe(key, in: table)) is wrong")
    }

    /// Passes the record of a verified row, once that is verified too.
    ///
    /// - Parameter prepare: Gets the record's memory before it is read.
    func withRecord<Result>(
        at place: Row.Place,
        key: Span<UInt8>,
        prepare: (UnsafeRawBufferPointer) -> Void = { _ in },
        _ body: (Span<UInt8>) -> Result
    ) throws(BackendError) -> Result {
        if last?.number != place.file { last = files[place.file].map { (place.file, $0) } }
        guard let file = last?.file else { throw damage(at: place, key, "is in no listed file") }
        defer { withExtendedLifetime(file) {} }
        let bytes = unsafe file.bytes(at: Int(place.offset), count: Int(place.length))
        unsafe prepare(bytes)
        let typed = unsafe bytes.bindMemory(to: UInt8.self)
        let record = unsafe Span(_unsafeElements: typed)
        guard record.checksum == place.checksum else {
            throw damage(at: place, key, "has a wrong checksum")
        }
        return body(record)
    }

    private func damage(at place: Row.Place, _ key: Span<UInt8>, _ what: String) -> BackendError {
        let file = StoreFolder.name(ofValues: place.file)
        let row = Self.describe(key, in: .key)
        return folder.damage("the value of \(row), at byte \(place.offset) of \(file), \(what)")
    }

    /// Names no client's key, since the text reaches the status.
    private static func describe(_ key: Span<UInt8>, in table: Table) -> String {
        guard table == .key, let row = RecordKey(key) else { return "a row of table \(table.name)" }
        return "revision \(row.revision.main)"
    }
}
