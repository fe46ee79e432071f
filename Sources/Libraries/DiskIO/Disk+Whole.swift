extension Disk {
    /// The whole content of a file; throws `.tooLarge` rather than read more than `maxSize` bytes.
    package func read(_ path: String, maxSize: Int = 64 << 20) throws(DiskError) -> [UInt8] {
        let file = try open(path, .read)
        defer { file.close() }
        let bytes = try file.read(at: 0, count: maxSize + 1)
        guard bytes.count <= maxSize else {
            throw DiskError(.tooLarge, "read", path, reason: "larger than \(maxSize) bytes")
        }
        return bytes
    }

    /// Atomically replaces the content at `path`: a reader sees the old or the new content, even
    /// after a power loss. Durable on return. Allows one writer per path at a time, because it
    /// writes through `<path>.tmp`, overwriting any left by a crash.
    ///
    /// - Parameter isDurable: False skips the syncs: a power loss may then leave any content.
    package func replace(
        _ path: String,
        with bytes: [UInt8],
        permissions: UInt16 = 0o600,
        isDurable: Bool = true
    ) throws(DiskError) {
        let temporary = path + ".tmp"
        if try status(temporary) != nil {
            try remove(temporary)
        }
        let file = try open(temporary, .create, permissions: permissions)
        defer { file.close() }
        try file.write(bytes, at: 0)
        if isDurable { try file.sync() }
        try rename(temporary, to: path)
        if isDurable { try syncDirectory(Path.parent(of: path)) }
    }

    /// Whether both paths lead to one existing file or directory.
    package func isSame(_ first: String, _ second: String) throws(DiskError) -> Bool {
        guard let one = try status(first), let other = try status(second) else { return false }
        return one.device == other.device && one.inode == other.inode
    }

    /// The total size in bytes of the files in a directory and its subdirectories.
    package func size(of folder: String) throws(DiskError) -> Int64 {
        var sum: Int64 = 0
        for name in try list(folder) {
            guard let status = try status("\(folder)/\(name)") else { continue }
            sum += status.isDirectory ? try size(of: "\(folder)/\(name)") : status.size
        }
        return sum
    }

    /// Removes the path recursively, if it exists. Symbolic links are not followed, because their
    /// targets may not be ours. Not durable until the parent directory is synced.
    package func removeAll(_ path: String) throws(DiskError) {
        if try target(of: path) != nil { return try remove(path) }
        guard let status = try status(path) else { return }
        if status.isDirectory {
            for name in try list(path) {
                try removeAll(Path.join(path, name))
            }
        }
        try remove(path)
    }
}

extension DiskFile {
    /// Copies all of `source` into this file, as a clone where the file system can. Not durable
    /// until `sync`.
    package func fill(from source: any DiskFile) throws(DiskError) {
        var offset: Int64 = 0
        if let target = self as? FileHandle, let source = source as? FileHandle {
            offset = target.copyInKernel(from: source)
        }
        while true {
            let piece = try source.read(at: offset, count: 1 << 20)
            if piece.isEmpty { return }
            try write(piece, at: offset)
            offset += Int64(piece.count)
        }
    }
}
