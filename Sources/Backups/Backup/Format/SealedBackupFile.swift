package import ClusterAPI
package import DiskIO

/// An encrypted full backup that a user has taken out of its store.
///
/// Its name in the store, `NAMESPACE/CLUSTER/TIMELINE/BACKUP`, is part of what was authenticated,
/// so it opens only with that name.
package struct SealedBackupFile {
    private static let suffix = ".db.zst.sealed"

    private let file: any DiskFile
    private let header: [UInt8]

    /// Nil if the file is not encrypted.
    package init?(_ file: any DiskFile) throws(DiskError) {
        header = try file.read(at: 0, count: EncryptionFormat.headerBytes)
        guard header.starts(with: EncryptionFormat.magic) else { return nil }
        self.file = file
    }

    /// The names that the backup may have had.
    ///
    /// - Parameters:
    ///   - paths: Paths that end with some of its name: the file's own, and those in manifests.
    ///   - cluster: The cluster that may have taken it, with its `timelines`.
    package static func names(from paths: [String], of cluster: ClusterName, timelines: [String])
        -> [String]
    {
        paths.flatMap { path -> [String] in
            let parts: [String] = path.split(separator: "/").map { String($0) }
            guard let last = parts.last else { return [] }
            let backup = last.prefix { $0 != "." }
            let directories = parts.dropLast()
            let own: [String] = (directories.suffix(1) + timelines).map { "\(cluster)/\($0)" }
            return ([directories.suffix(3).joined(separator: "/")] + own).map { "\($0)/\(backup)" }
        }
    }

    /// Writes the compressed snapshot to an empty file.
    package func decrypt(named names: [String], _ ring: KeyRing, to target: any DiskFile)
        throws(StoreError)
    {
        var decryptor = try decryptor(among: names, ring)
        var (read, written) = (Int64(header.count), Int64(0))
        while true {
            let piece = try onDisk { () throws(DiskError) in try file.read(at: read, count: 1 << 20)
            }
            let plain = try piece.isEmpty ? decryptor.finish() : decryptor.add(piece)
            try onDisk { () throws(DiskError) in try target.write(plain, at: written) }
            if piece.isEmpty { return }
            (read, written) = (read + Int64(piece.count), written + Int64(plain.count))
        }
    }

    private func decryptor(among names: [String], _ ring: KeyRing) throws(StoreError)
        -> StreamDecryptor
    {
        // The empty name is never right, but shows a missing key even if no name is known.
        for name in names + [""] {
            var decryptor = StreamDecryptor(ring, context: name)
            do throws(StoreError) {
                _ = try decryptor.add(header)
                return decryptor
            } catch {
                guard error.kind == .damaged else { throw error }
            }
        }
        throw StoreError(
            .misconfigured,
            "it is encrypted under its name in the store, which is not known",
            remedy:
                "put the backup's .json manifest beside it, or move it to a path that ends with "
                + "that name: NAMESPACE/CLUSTER/TIMELINE/full-TIME-ID\(Self.suffix)"
        )
    }

    private func onDisk<Value>(_ body: () throws(DiskError) -> Value) throws(StoreError) -> Value {
        do {
            return try body()
        } catch {
            throw StoreError(error)
        }
    }
}
