internal import DiskIO
internal import Keyspace
internal import Storage
internal import Synchronization

/// Appends records to the newest value file, and creates and removes the files.
final class ValueWriter {
    private let database: Database
    private var folder: StoreFolder { database.folder }
    /// The file that takes the next record; nil if that begins a new one.
    private var tail: (number: UInt32, file: any DiskFile)?
    /// Bytes for the end of the tail, and where they go.
    private var buffer: [UInt8] = []
    private var bufferOffset = 0
    private var isTailSynced = true
    private var isFolderSynced = true
    var isSyncing: Bool

    private static let bufferBytes = 256 << 10

    init(_ database: Database, isSyncing: Bool) {
        self.database = database
        self.isSyncing = isSyncing
    }

    /// Removes what a crash or a failed commit has left beyond the manifest, and opens the tail.
    func reset(to manifest: Manifest) throws(BackendError) {
        (tail, buffer) = (nil, [])
        database.files.withLock { files in files = files.filter { manifest.files[$0.key] != nil } }
        try remove(folder.listValues().filter { manifest.files[$0] == nil })
        guard let (number, use) = manifest.files.max(by: { $0.key < $1.key }) else { return }
        try folder.onDisk { () throws(DiskError) in
            guard try folder.disk.status(folder.values(number)) != nil else { return }
            let file = try folder.disk.open(folder.values(number), .write)
            if try file.size() > use.length { try file.truncate(to: Int64(use.length)) }
            (tail, bufferOffset) = ((number, file), use.length)
        }
    }

    /// The record is durable after `finishCommit`.
    func append(_ record: Span<UInt8>, checksum: UInt32, to manifest: inout Manifest)
        throws(BackendError) -> Row.Place
    {
        if bufferOffset + buffer.count + record.count > ValueFile.capacity { try closeTail() }
        let number = try tailNumber(in: &manifest)
        let offset = bufferOffset + buffer.count
        if record.count < Self.bufferBytes {
            buffer.append(copying: record)
            if buffer.count >= Self.bufferBytes { try flush() }
        } else {
            try flush()
            try write(record)
        }
        let end = offset + record.count
        if offset == 0 {
            try flush()
            let mapped = try ValueFile(number, in: folder, length: end)
            database.files.withLock { $0[number] = mapped }
        }
        let live = manifest.files[number]?.live ?? 0
        manifest.files[number] = Manifest.FileUse(length: end, live: live + record.count)
        let length = UInt32(record.count)
        return Row.Place(file: number, offset: UInt32(offset), length: length, checksum: checksum)
    }

    /// Begins a file if none is open.
    private func tailNumber(in manifest: inout Manifest) throws(BackendError) -> UInt32 {
        if let tail { return tail.number }
        let number = manifest.nextFile
        let file = try folder.onDisk { () throws(DiskError) in
            try folder.disk.open(folder.values(number), .create)
        }
        manifest.nextFile += 1
        (tail, bufferOffset, isFolderSynced) = ((number, file), 0, false)
        return number
    }

    /// Lets the mapping show all records.
    func flush() throws(BackendError) {
        guard !buffer.isEmpty else { return }
        var bytes = exchange(&buffer, with: [])
        try write(bytes.span)
        bytes.removeAll(keepingCapacity: true)
        buffer = bytes
    }

    private func write(_ bytes: Span<UInt8>) throws(BackendError) {
        guard let file = tail?.file else { fatalError("no value file is open") }
        isTailSynced = false
        try folder.onDisk { () throws(DiskError) in
            try file.write(unsafe bytes.bytes, at: Int64(bufferOffset))
        }
        bufferOffset += bytes.count
    }

    /// Makes the next record begin a new file, if the tail is one of these.
    func closeTail(ifAmong numbers: some Sequence<UInt32>) throws(BackendError) {
        if let tail, numbers.contains(tail.number) { try closeTail() }
    }

    private func closeTail() throws(BackendError) {
        try syncTail()
        tail.take()?.file.close()
    }

    private func syncTail() throws(BackendError) {
        try flush()
        guard let file = tail?.file, !exchange(&isTailSynced, with: true) else { return }
        guard isSyncing else { return file.startWriteback() }
        try folder.onDisk { () throws(DiskError) in try file.sync() }
    }

    /// Makes all records durable, so that rows may refer to them.
    func finishCommit() throws(BackendError) {
        try syncTail()
        guard isSyncing, !exchange(&isFolderSynced, with: true) else { return }
        try folder.onDisk { () throws(DiskError) in try folder.disk.syncDirectory(folder.path) }
    }

    /// Makes up for the syncs that were skipped.
    func syncAll(in manifest: Manifest) throws(BackendError) {
        try folder.onDisk { () throws(DiskError) in
            for number in manifest.files.keys.sorted() {
                let file = try folder.disk.open(folder.values(number), .write)
                defer { file.close() }
                try file.sync()
            }
            if !manifest.files.isEmpty { try folder.disk.syncDirectory(folder.path) }
        }
    }

    /// Views that still need a file keep its mapping.
    func remove(_ numbers: [UInt32]) throws(BackendError) {
        try folder.onDisk { () throws(DiskError) in
            for number in numbers { try folder.disk.removeAll(folder.values(number)) }
        }
    }

    /// Writes a file again from its mapping, which outlives a deletion.
    func putBack(_ number: UInt32, length: Int) throws(BackendError) {
        guard let mapped = database.files.withLock({ $0[number] }) else { return }
        let bytes = unsafe Array(mapped.bytes(at: 0, count: length))
        withExtendedLifetime(mapped) {}
        try folder.onDisk { () throws(DiskError) in
            try folder.disk.replace(folder.values(number), with: bytes)
        }
        let fresh = try ValueFile(number, in: folder, length: length)
        database.files.withLock { $0[number] = fresh }
        try closeTail(ifAmong: [number])
    }
}
