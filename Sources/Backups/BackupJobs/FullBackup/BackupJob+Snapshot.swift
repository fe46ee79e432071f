import Adapters
import Backup
import Controller
import DiskIO
import EtcdClient
import ProcessesAndFiles

/// Turning a member's snapshot into a backup's object.
///
/// The object goes to the spool and not to the store, so that a slow store never holds the member's
/// snapshot open, and a failed upload can be repeated.
extension BackupJob {
    /// Far less than the reserve of free space, so that no check comes too late.
    private static let roomCheckInterval: Int64 = 16 << 20

    /// A described snapshot is checked and packed as it arrives. Any other has to be copied to
    /// `path` first, because its pages can only be checked in the order of their tree.
    ///
    /// - Parameter confirm: Compares the snapshot with the cluster.
    func pack(
        _ source: BackupSource,
        _ members: any JobMembers,
        with packer: SnapshotPacker,
        spoolingTo path: String,
        confirm: (SnapshotFacts) async throws(OperatorError) -> Void
    ) async throws(OperatorError) -> (SnapshotFacts, SnapshotPacker.Sums) {
        var described: SnapshotFacts?
        var encoder = ObjectFile.Encoder(to: packer.object, packer.ring, context: packer.context)
        var copy: (any DiskFile)?
        defer { copy?.close() }
        var nextCheck: Int64 = 0
        let received = try await source.read(.described, members) { done, total in
            tell("copying from \(source.member)", done, of: total)
            await throttle.pause()
        } _: { piece, offset throws(DiskError) in
            described = piece.facts
            guard described != nil else {
                if copy == nil {
                    try checkRoom(for: 2 * source.dbSize)
                    copy = try directory.disk.open(path, .create)
                }
                try copy?.writePaced(piece.bytes, at: offset)
                return
            }
            if offset >= nextCheck {
                // Assume that the rest compresses as well as the start did.
                let ratio = Double(encoder.written) / Double(max(offset, 1))
                try checkRoom(for: Int64(min(ratio, 1) * Double(piece.left)))
                nextCheck = offset + Self.roomCheckInterval
            }
            try encoder.add(piece.bytes)
        }
        if let copy { return try await pack(copy, received, of: source, with: packer, confirm) }
        guard let described else { fatalError("a snapshot was neither described nor copied") }
        let object = try onDisk { () throws(DiskError) in try encoder.finish() }
        tell("checking the snapshot of \(source.member)")
        try await confirm(described)
        return (described, (received, object))
    }

    /// Checks the copy while another thread packs it, and then removes it.
    private func pack(
        _ copy: any DiskFile,
        _ received: ObjectFile.FileDigest,
        of source: BackupSource,
        with packer: SnapshotPacker,
        _ confirm: (SnapshotFacts) async throws(OperatorError) -> Void
    ) async throws(OperatorError) -> (SnapshotFacts, SnapshotPacker.Sums) {
        tell("checking the snapshot of \(source.member)")
        let (progress, sink) = AsyncStream.makeStream(
            of: Int64.self,
            bufferingPolicy: .bufferingNewest(1)
        )
        let (facts, packed) = try await concurrently { () throws(OperatorError) in
            let facts = try await reader.facts(of: copy.path)
            try await confirm(facts)
            tell("compressing")
            for await done in progress { tell("compressing", done, of: received.size) }
            return facts
        } and: {
            await packer.runOnThread(copy, known: received, throttle, progress: sink)
        }
        let sums = try packed.get()
        try onDisk { () throws(DiskError) in try directory.disk.remove(copy.path) }
        return (facts, sums)
    }
}
