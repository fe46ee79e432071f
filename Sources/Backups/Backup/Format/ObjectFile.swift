import Cryptography
package import DiskIO
import Encoding

/// Encodes a snapshot file for a store, and decodes it. The file is compressed, then encrypted if
/// there is a key.
///
/// Without a key the object is an ordinary zstd file, so `zstd -d` and `etcdutl snapshot restore`
/// can restore it without the operator.
package enum ObjectFile {
    package struct FileDigest: Hashable, Sendable, Codable {
        package let size: Int64
        /// SHA-256 in lower-case hexadecimal.
        package let sha256: String

        package init(size: Int64, sha256: String) {
            self.size = size
            self.sha256 = sha256
        }
    }

    private static let piece = 1 << 20
    /// The number of compression threads. Not one per core, because the memory of a backup must not
    /// depend on the machine.
    private static let workers: Int32 = 2

    /// Writes a snapshot in its stored form. The object is not synced.
    ///
    /// - Parameters:
    ///   - ring: Its first key encrypts. Without keys, the snapshot is only compressed.
    ///   - context: The associated data, which is needed again to decrypt.
    ///   - known: The snapshot's sum, if the caller has it. Computing it takes longer than all the
    ///     rest.
    ///   - progress: Receives the number of snapshot bytes read so far.
    package static func encode(
        _ snapshot: any DiskFile,
        to object: any DiskFile,
        _ ring: KeyRing,
        context: String,
        known: FileDigest? = nil,
        progress: (Int64) -> Void = { _ in }
    ) throws(StoreError) -> (snapshot: FileDigest, object: FileDigest) {
        let compressor = Compressor(workers: workers)
        var sealer = ring.keys.first.map { StreamEncryptor($0, context: context) }
        var (snapshotHash, objectHash) = (SHA256(), SHA256())
        var (read, written): (Int64, Int64) = (0, 0)
        func write(_ bytes: [UInt8]) throws(DiskError) {
            try object.writePaced(bytes, at: written)
            objectHash.update(data: bytes)
            written += Int64(bytes.count)
        }
        do throws(DiskError) {
            if let sealer { try write(sealer.header) }
            while true {
                let bytes = try snapshot.read(at: read, count: piece)
                try compressor.add(bytes, isLast: bytes.isEmpty) { packed throws(DiskError) in
                    try write(sealer?.add(packed) ?? packed)
                }
                if bytes.isEmpty { break }
                if known == nil { snapshotHash.update(data: bytes) }
                read += Int64(bytes.count)
                progress(read)
            }
            if let rest = sealer?.finish() { try write(rest) }
        } catch {
            throw StoreError(error)
        }
        return (
            known ?? FileDigest(size: read, sha256: hexadecimal(snapshotHash.finalize())),
            FileDigest(size: written, sha256: hexadecimal(objectHash.finalize()))
        )
    }

    /// Decodes an object piece by piece, and verifies it.
    ///
    /// Without a target it checks the snapshot's checksum, which also proves that the object was
    /// encoded correctly. A download checks the object's instead, which covers far
    /// fewer bytes.
    package struct Decoder {
        private let expected: (snapshot: FileDigest, object: FileDigest)
        private let target: (any DiskFile)?
        private let decompressor = Decompressor()
        private var unsealer: StreamDecryptor?
        private let hash = BackgroundHash()
        /// The number of input bytes so far.
        package private(set) var taken: Int64 = 0
        private var written: Int64 = 0

        /// - Parameter target: Receives the snapshot, and is not synced. Nil to only verify.
        package init(
            _ expected: (snapshot: FileDigest, object: FileDigest),
            isSealed: Bool,
            _ ring: KeyRing,
            context: String,
            to target: (any DiskFile)?
        ) {
            self.expected = expected
            self.target = target
            if isSealed { unsealer = StreamDecryptor(ring, context: context) }
        }

        package mutating func add(_ bytes: [UInt8]) throws(StoreError) {
            taken += Int64(bytes.count)
            guard taken <= expected.object.size else {
                throw StoreError(.damaged, "the object is larger than expected")
            }
            if target != nil { hash.update(data: bytes) }
            try unpack(try unsealer?.add(bytes) ?? bytes)
        }

        /// Ends the input; throws if the content does not match its checksum.
        package mutating func finish() throws(StoreError) {
            guard taken == expected.object.size else {
                throw StoreError(
                    .damaged,
                    "the object has \(taken) bytes, expected \(expected.object.size)"
                )
            }
            if let rest = try unsealer?.finish() { try unpack(rest) }
            guard decompressor.isComplete, written == expected.snapshot.size, try hasRightSum()
            else { throw StoreError(.damaged, "the content does not match its checksum") }
            target?.startWriteback()
        }

        private func hasRightSum() throws(StoreError) -> Bool {
            let found = hexadecimal(hash.finalize())
            guard let target else { return found == expected.snapshot.sha256 }
            if found == expected.object.sha256 { return true }
            // A changed bit of the frame's header may leave the content intact.
            do throws(DiskError) {
                return hexadecimal(try target.sha256(ofFirst: written)) == expected.snapshot.sha256
            } catch {
                throw StoreError(error)
            }
        }

        private mutating func unpack(_ packed: [UInt8]) throws(StoreError) {
            var position = written
            let (limit, target) = (expected.snapshot.size, target)
            try decompressor.add(packed) { bytes throws(StoreError) in
                guard position + Int64(bytes.count) <= limit else {
                    throw StoreError(.damaged, "the decompressed data is larger than expected")
                }
                if target == nil { hash.update(data: bytes) }
                do throws(DiskError) {
                    try target?.write(bytes, at: position)
                } catch {
                    throw StoreError(error)
                }
                position += Int64(bytes.count)
            }
            // Every 4 MiB.
            if position >> 22 != written >> 22 { target?.startWriteback() }
            written = position
        }
    }
}
