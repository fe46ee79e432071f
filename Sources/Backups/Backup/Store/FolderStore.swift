package import ClusterAPI
package import DiskIO

/// Backups in a folder, most often on another disk or a mounted share.
package struct FolderStore: ObjectStore {
    package let place: String
    private let disk: any Disk

    /// What is being written; a crash may leave it, and the next who writes removes it.
    private static let partial = ".part"

    /// - Parameter path: Absolute. The folder is made where it is missing, but not the one above
    ///   it: that would be the place of a disk that is not mounted.
    package init(_ path: String, on disk: any Disk = FileDisk()) throws(StoreError) {
        place = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
        self.disk = disk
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
            throw StoreError(
                .misconfigured,
                "\(error)",
                remedy: "create the directory or mount its volume"
            )
        }
    }

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try list(folder, startingWith: "")
    }

    package func list(
        _ folder: String,
        startingWith start: String
    ) throws(StoreError) -> [StoredObject] {
        try onDisk { () throws(DiskError) in try objects(in: folder, startingWith: start) }
    }

    package func list(
        _ folder: String,
        startingWith start: String,
        after: String
    ) throws(StoreError) -> [StoredObject] {
        try onDisk { () throws(DiskError) in
            try objects(in: folder, startingWith: start, after: after)
        }
    }

    private func objects(in folder: String, startingWith start: String = "", after: String = "")
        throws(DiskError)
        -> [StoredObject]
    {
        guard try disk.status(path(folder)) != nil else { return [] }
        var found: [StoredObject] = []
        for entry in try disk.list(path(folder))
        where entry.hasPrefix(start) && entry > after && !entry.hasSuffix(FolderStore.partial) {
            let name = "\(folder)/\(entry)"
            // Somebody may have removed it since.
            guard let status = try disk.status(path(name)) else { continue }
            if status.isDirectory {
                found += try objects(in: name)
            } else {
                let stored = Timestamp(seconds: status.modified / 1_000_000_000)
                found.append(StoredObject(name: name, size: status.size, stored: stored))
            }
        }
        return found
    }

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        try onDisk { () throws(DiskError) in
            let partial = path(name) + FolderStore.partial
            let folder = Path.parent(of: partial)
            try createDirectory(folder)
            // One writes here at a time: what others have left may be what fills the disk.
            for entry in try disk.list(folder) where entry.hasSuffix(FolderStore.partial) {
                try disk.remove("\(folder)/\(entry)")
            }
            do throws(DiskError) {
                try copy(file, to: partial, progress)
                try disk.rename(partial, to: path(name))
                try disk.syncDirectory(folder)
            } catch {
                // It would take room that others need; what cannot be removed now is removed above.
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
        try onDisk { () throws(DiskError) in try removePartials(in: folder, before: limit) }
    }

    private func removePartials(in folder: String, before limit: Timestamp) throws(DiskError) {
        guard try disk.status(path(folder)) != nil else { return }
        for entry in try disk.list(path(folder)) {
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

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> Creation {
        try onDisk { () throws(DiskError) in
            try createDirectory(Path.parent(of: path(name)))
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
                // Half of it would be taken for all, and the name for used. What cannot be removed
                // either is found by whoever reads it.
                try? disk.remove(path(name))
                throw error
            }
            return .made
        }
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        let file = try onDisk { () throws(DiskError) in try disk.open(path(name), .read) }
        defer { file.close() }
        var offset: Int64 = 0
        do throws(DiskError) {
            while true {
                let piece = try file.read(at: offset, count: 1 << 20)
                if piece.isEmpty || !receive(piece) { break }
                offset += Int64(piece.count)
            }
        } catch {
            // The disk is there, and does not give back what it was given.
            let isLost = error.kind == .ioFailure
            throw isLost ? StoreError(.damaged, error.description) : StoreError(error)
        }
    }

    package func remove(_ name: String) throws(StoreError) {
        try onDisk { () throws(DiskError) in
            guard try disk.status(path(name)) != nil else { return }
            try disk.remove(path(name))
            try disk.syncDirectory(Path.parent(of: path(name)))
        }
    }

    /// Fails if the store's volume has gone since it was opened: the objects would land on the
    /// disk below it.
    private func createDirectory(_ path: String) throws(DiskError) {
        let parent = Path.parent(of: place)
        guard try disk.status(parent) != nil else {
            throw DiskError(.ioFailure, "store backups in", place, reason: "\(parent) is missing")
        }
        try disk.createDirectory(path)
    }

    private func path(_ name: String) -> String { "\(place)/\(name)" }
}
