import Cryptography
package import DiskIO
import Encoding

extension BackupSeries {
    /// Copies a backup from another store byte for byte, the manifest last (safety rule 27). It
    /// replaces a damaged copy, and works without the backup's key.
    ///
    /// - Parameters:
    ///   - contents: What this store holds.
    ///   - spool: An empty local file with space for the backup's object.
    package func copy(
        _ backup: Backup,
        from source: BackupSeries,
        into contents: Contents,
        through spool: any DiskFile
    ) throws(StoreError) {
        try contents.checkChangeable(backup.name)
        let manifest = try source.store.read(backup.manifestName, atMost: Self.manifestLimit)
        // An interrupted copy, or a wrong damage marker, leaves intact data behind.
        if (try? hasIntactObject(of: backup)) != true {
            // The first read may have been damaged in transit.
            var isIntact = try source.hasIntactObject(of: backup, savingTo: spool)
            if !isIntact { isIntact = try source.hasIntactObject(of: backup, savingTo: spool) }
            guard isIntact else {
                _ = try source.store.create(backup.damageName, [])
                throw source.mismatch(backup)
            }
            try store.store(spool, as: backup.objectName) { _ in }
            guard try hasIntactObject(of: backup) else { throw mismatch(backup) }
        }
        // The store lists this manifest but refuses to return it.
        if contents.unreadable.contains(where: { $0.name == backup.name }) {
            try store.remove(backup.manifestName)
        }
        try add(manifest: manifest, of: backup)
        if contents.problems[backup.name] != nil { try store.remove(backup.damageName) }
    }

    /// Copies a segment from another store. It replaces a damaged or unreadable copy.
    ///
    /// - Parameter contents: What this store holds.
    package func copy(
        _ segment: DeltaObject,
        from source: BackupSeries,
        into contents: Contents,
        _ ring: KeyRing
    ) throws(StoreError) {
        let stored = try source.store.read(name(of: segment), atMost: Self.maxDeltaBytes)
        do throws(StoreError) {
            _ = try unpack(stored, of: segment, ring)
        } catch {
            // Without its key a segment cannot be checked, but it is still worth keeping.
            guard error.kind == .misconfigured else {
                // This marks the source if it is damaged, so that it is not offered again.
                _ = try source.fetch(segment, ring)
                throw error
            }
        }
        let isRepair = contents.damagedDeltas.contains { $0.path == segment.path }
        if isRepair { try store.remove(name(of: segment)) }
        try add(segment, stored)
        if isRepair { try store.remove(damageName(of: segment)) }
    }

    private func mismatch(_ backup: Backup) -> StoreError {
        StoreError(.damaged, "\(store.place)/\(backup.objectName) does not match its checksum")
    }

    private func hasIntactObject(
        of backup: Backup,
        savingTo file: (any DiskFile)? = nil
    ) throws(StoreError) -> Bool {
        var hash = SHA256()
        var size: Int64 = 0
        var failure: DiskError?
        try store.read(backup.objectName) { piece in
            let offset = size
            size += Int64(piece.count)
            guard size <= backup.object.size else { return false }
            hash.update(data: piece)
            do throws(DiskError) {
                try file?.write(piece, at: offset)
            } catch {
                failure = error
            }
            return failure == nil
        }
        if let failure { throw StoreError(failure) }
        return size == backup.object.size && hexadecimal(hash.finalize()) == backup.object.sha256
    }
}
