internal import DiskIO
internal import Keyspace
internal import Synchronization

/// What the writer and the views of one database share.
final class Database: Sendable {
    let folder: StoreFolder
    /// A file is entered before the commit that lists it, and leaves after the one that drops it.
    /// So a transaction that begins under this lock finds all of its files.
    let files: Mutex<[UInt32: ValueFile]>
    /// Nil if the files are only read.
    private let onDamage: (@Sendable (BackendError) -> Void)?

    init(
        _ folder: StoreFolder,
        _ manifest: Manifest,
        onDamage: (@Sendable (BackendError) -> Void)?
    ) throws(BackendError) {
        var mapped: [UInt32: ValueFile] = [:]
        for (number, use) in manifest.files.sorted(by: { $0.key < $1.key }) {
            mapped[number] = try ValueFile(number, in: folder, length: use.length)
        }
        self.folder = folder
        self.onDamage = onDamage
        files = Mutex(mapped)
    }

    /// Every failed read or commit passes here.
    func noting(_ error: BackendError) -> BackendError {
        guard error.kind == .corrupted, let onDamage else { return error }
        // Without the marker, the damage is found again when the record is next read.
        try? folder.disk.open(folder.suspectMarker, .createOrOpen).close()
        onDamage(error)
        return error
    }
}
