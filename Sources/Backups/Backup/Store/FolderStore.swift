package import ClusterAPI
package import DiskIO

/// Stores backups in a directory, usually on another disk or a mounted share.
package struct FolderStore: ObjectStore, Sendable {
    package let place: String
    private let disk: any Disk
    /// Each page reads the directory again.
    private let pageSize: Int
    /// Throws if a snapshot or a segment of this size must not be written. Other objects are small,
    /// and pruning needs them.
    package var checkRoom: @Sendable (Int64) throws(DiskError) -> Void = { _ in }
    /// Runs work on another thread; nil if files are not to be read ahead.
    package var offload: (@Sendable (@escaping @Sendable () -> Void) -> Void)?

    /// The suffix of a file that is being written. If a crash leaves one, the next upload removes
    /// it.
    private static let partial = ".part"

    /// - Parameter path: An absolute path. The directory is created if it is missing, but its
    ///   parent is not, since a missing parent suggests an unmounted volume.
    package init(_ path: String, on disk: any Disk = FileDisk(), pageSize: Int = 10_000)
        throws(StoreError)
    {
        place = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
        self.disk = disk
        self.pageSize = pageSize
        do throws(DiskError) {
            if try disk.status(place) != nil { return }
            let parent = Path.parent(of: place)
            guard try disk.status(parent)?.isDirectory == true else {
                throw DiskError(
                    .notFound,
                    "store backups in",
                    place,
                    reason: "\(parent) is missing"
                )
            }
            try disk.createDirectory(place)
        } catch {
            let remedy = FolderStore.remedy(forCreating: place, after: error)
            let cause = StoreError(error).cause
            throw StoreError(.misconfigured, "\(error)", remedy: remedy, cause: cause)
        }
    }

    /// What to do if the store's directory cannot be created.
    package static func remedy(forCreating path: String, after error: DiskError) -> String {
        // By now, the spec's directory precedes a path such as ~/backups.
        if path.contains("/~") || path.contains("/$") || path.contains("${") {
            return "~ and variables are not expanded; use an absolute path"
        }
        guard error.kind == .permissionDenied else {
            return "create the directory or mount its volume"
        }
        if !error.isReadOnly, let advice = accessRemedy(for: error, in: path) { return advice }
        return thisRuntime.createStoreDirectory
    }

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try list(folder, startingWith: "")
    }

    package func page(_ request: ListRequest) throws(StoreError) -> ObjectPage {
        func relative(_ name: String) -> String { String(name.dropFirst(request.folder.count + 1)) }
        let (start, after) = (
            relative(request.prefix), relative(request.token ?? request.after ?? "")
        )
        var found: [StoredObject] = []
        try inStore { () throws(DiskError) in
            try collect(in: request.folder, startingWith: start, after: after, into: &found)
        }
        return ObjectPage(found, next: found.count < pageSize ? nil : found.last?.name)
    }

    /// Adds objects in order until the page is full. `after` is a path below `folder`.
    private func collect(
        in folder: String,
        startingWith start: String = "",
        after: String = "",
        into found: inout [StoredObject]
    ) throws(DiskError) {
        guard try disk.status(path(folder)) != nil else { return }
        let parts = after.split(separator: "/", maxSplits: 1).map { String($0) }
        var last = parts.first ?? ""
        if parts.count == 2 { try collect(in: "\(folder)/\(last)", after: parts[1], into: &found) }
        while found.count < pageSize {
            let entries = try nextEntries(in: folder, startingWith: start, after: last)
            for entry in entries where found.count < pageSize {
                last = entry
                let name = "\(folder)/\(entry)"
                // It may have been removed since.
                guard let status = try disk.status(path(name)) else { continue }
                if status.isDirectory {
                    try collect(in: name, into: &found)
                } else {
                    let stored = Timestamp(seconds: status.modified / 1_000_000_000)
                    found.append(StoredObject(name: name, size: status.size, stored: stored))
                }
            }
            if entries.count < pageSize { return }
        }
    }

    /// At most a page of names, in order. All names of a long log would not fit in memory.
    private func nextEntries(in folder: String, startingWith start: String, after: String)
        throws(DiskError) -> [String]
    {
        var entries: [String] = []
        var bound: String?
        try disk.forEachName(in: path(folder)) { entry in
            guard entry > after, entry <= (bound ?? entry), entry.hasPrefix(start),
                !entry.hasSuffix(FolderStore.partial)
            else { return }
            entries.append(entry)
            guard entries.count == 2 * pageSize else { return }
            entries.sort()
            entries.removeLast(pageSize)
            bound = entries.last
        }
        return Array(entries.sorted().prefix(pageSize))
    }

    /// The names in a directory, except those of segments, which are never partial files or
    /// directories.
    private func entriesBesideLog(in directory: String) throws(DiskError) -> [String] {
        var entries: [String] = []
        try disk.forEachName(in: directory) { if !$0.hasPrefix("delta-0") { entries.append($0) } }
        return entries
    }

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        try inStore { () throws(DiskError) in
            let partial = path(name) + FolderStore.partial
            let folder = Path.parent(of: partial)
            try createDirectory(folder)
            // There is only one writer at a time, so partial files are leftovers that may be
            // filling the disk.
            for entry in try entriesBesideLog(in: folder) where entry.hasSuffix(FolderStore.partial)
            {
                try disk.remove("\(folder)/\(entry)")
            }
            try checkRoom(try file.size())
            do throws(DiskError) {
                try copy(file, to: partial, progress)
                try disk.rename(partial, to: path(name))
                try disk.syncDirectory(folder)
            } catch {
                // Free the space. If this fails, the next upload removes the file.
                try? disk.remove(partial)
                throw error
            }
        }
    }

    private func copy(
        _ file: any DiskFile,
        to path: String,
        _ progress: (Int64) -> Void
    ) throws(DiskError) {
        let copy = try disk.open(path, .create)
        defer { copy.close() }
        var offset: Int64 = 0
        while true {
            let piece = try file.read(at: offset, count: 1 << 20)
            if piece.isEmpty { break }
            try copy.write(piece, at: offset)
            copy.startWriteback()
            offset += Int64(piece.count)
            progress(offset)
        }
        try copy.sync()
    }

    package func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        try inStore { () throws(DiskError) in try removePartials(in: folder, before: limit) }
    }

    private func removePartials(in folder: String, before limit: Timestamp) throws(DiskError) {
        guard try disk.status(path(folder)) != nil else { return }
        for entry in try entriesBesideLog(in: path(folder)) {
            let name = "\(folder)/\(entry)"
            guard let status = try disk.status(path(name)) else { continue }
            if status.isDirectory {
                try removePartials(in: name, before: limit)
            } else if entry.hasSuffix(FolderStore.partial),
                Timestamp(seconds: status.modified / 1_000_000_000) < limit
            {
                try disk.remove(path(name))
            }
        }
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        try inStore { () throws(DiskError) in
            try createDirectory(Path.parent(of: path(name)))
            let isSegment = name.split(separator: "/").last?.hasPrefix("delta-0") == true
            if isSegment, !bytes.isEmpty { try checkRoom(Int64(bytes.count)) }
            let file: any DiskFile
            do throws(DiskError) {
                file = try disk.open(path(name), .create)
            } catch {
                if error.kind == .alreadyExists { return .refused }
                throw error
            }
            defer { file.close() }
            do throws(DiskError) {
                try file.write(bytes, at: 0)
                try file.sync()
                try disk.syncDirectory(Path.parent(of: path(name)))
            } catch {
                // A partial file would look complete and occupy the name. If removing it fails too,
                // readers detect the damage.
                try? disk.remove(path(name))
                throw error
            }
            return .made
        }
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        let file = try inStore { () throws(DiskError) in try disk.open(path(name), .read) }
        defer { file.close() }
        var offset: Int64 = 0
        do throws(DiskError) {
            while true {
                let piece = try file.read(at: offset, count: 1 << 20)
                if piece.isEmpty || !receive(piece) { break }
                offset += Int64(piece.count)
            }
        } catch {
            // An I/O error while reading an open file means that its data is lost.
            let isLost = error.kind == .ioFailure
            throw isLost ? StoreError(.damaged, error.description) : StoreError(error)
        }
    }

    package func remove(_ name: String) throws(StoreError) {
        try inStore { () throws(DiskError) in
            guard try disk.status(path(name)) != nil else { return }
            try disk.remove(path(name))
            try disk.syncDirectory(Path.parent(of: path(name)))
        }
    }

    /// Fails if the store's volume was unmounted since it was opened, because the objects would
    /// land on the underlying disk.
    private func createDirectory(_ path: String) throws(DiskError) {
        let parent = Path.parent(of: place)
        guard try disk.status(parent) != nil else {
            throw DiskError(.ioFailure, "store backups in", place, reason: "\(parent) is missing")
        }
        try disk.createDirectory(path)
    }

    /// Runs a file operation in the store, and says how to mend a permission error.
    private func inStore<Value>(_ body: () throws(DiskError) -> Value) throws(StoreError) -> Value {
        do throws(DiskError) {
            return try body()
        } catch {
            guard let remedy = FolderStore.accessRemedy(for: error, in: place) else {
                throw StoreError(error)
            }
            let cause = StoreError(error).cause
            throw StoreError(.denied, error.description, remedy: remedy, cause: cause)
        }
    }

    /// Nil unless a file's owner or mode, or a read-only mount, has caused the error.
    private static func accessRemedy(for error: DiskError, in root: String) -> String? {
        if error.isReadOnly { return thisRuntime.mountStoreWritable }
        guard error.kind == .permissionDenied, error.errno != 0 else { return nil }
        guard thisRuntime == .machine else { return thisRuntime.grantAccess }
        let advice = AccessAdvice(
            user: effectiveUser(),
            passwd: (try? FileDisk().read("/etc/passwd", maxSize: 1 << 24)) ?? [],
            owner: { owner(of: $0) },
            isLink: { (try? FileDisk().target(of: $0)) != nil }
        )
        return advice.remedy(for: error.path, inStore: root)
    }

    private func path(_ name: String) -> String { "\(place)/\(name)" }
}
