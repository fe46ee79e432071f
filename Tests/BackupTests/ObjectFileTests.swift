import Backup
import BackupJobs
import DiskIO
import StorageDoubles
import TestKit
import Testing

/// An object reads back from a store unchanged, or fails with an error that says why.
@Suite struct ObjectFileTests {
    private let disk = MemoryDisk()

    private struct Stored {
        var bytes: [UInt8]
        let sums: (snapshot: ObjectFile.FileDigest, object: ObjectFile.FileDigest)
        let isSealed: Bool
    }

    private func store(_ bytes: [UInt8], _ ring: KeyRing, _ context: String = "a") throws -> Stored
    {
        let object = try disk.file("/object", [])
        let sums = try ObjectFile.encode(
            try disk.file("/snapshot", bytes),
            to: object,
            ring,
            context: context
        )
        return Stored(
            bytes: try disk.read("/object"),
            sums: sums,
            isSealed: !ring.isEmpty
        )
    }

    private func load(
        _ stored: Stored,
        _ ring: KeyRing,
        _ context: String = "a",
        pieces: Int = 100_000
    ) throws -> [UInt8] {
        let target = try disk.file("/restored", [])
        var decoder = ObjectFile.Decoder(
            stored.sums,
            isSealed: stored.isSealed,
            ring,
            context: context,
            .download(to: target)
        )
        for start in stride(from: 0, to: stored.bytes.count, by: pieces) {
            try decoder.add(Array(stored.bytes[start..<min(start + pieces, stored.bytes.count)]))
        }
        try decoder.finish()
        return try disk.read("/restored")
    }

    @Test(arguments: Seed.batch(3), [0, 1, 1_048_576, 3_500_000])
    func `objects of every size round-trip, with and without encryption`(seed: Seed, count: Int)
        throws
    {
        var generator = seed.generator()
        let bytes = content(count, &generator)
        for ring in [KeyRing.none, try disk.ring(1)] {
            let stored = try store(bytes, ring)
            #expect(try load(stored, ring, pieces: generator.within(1...1_100_000)) == bytes)
        }
    }

    @Test func `an object with the right size but different content is rejected`() throws {
        var stored = try store([1, 2, 3], .none)
        stored.bytes = try store([1, 2, 4], .none).bytes
        let error = #expect(throws: StoreError.self) { try load(stored, .none) }
        #expect(error?.kind == .damaged)
    }

    @Test
    func `a backup loads if its snapshot's checksum matches, even if the stored file's does not`()
        throws
    {
        let stored = try store([1, 2, 3], .none)
        let other = try store([1, 2, 4], .none).sums.object
        let changed = Stored(
            bytes: stored.bytes,
            sums: (stored.sums.snapshot, other),
            isSealed: false
        )
        #expect(try load(changed, .none) == [1, 2, 3])
    }

    @Test func `an encryption key is rotated by listing the new key before the old one`() throws {
        let stored = try store([1, 2, 3], try disk.ring(1))
        #expect(try load(stored, try disk.ring(2, 1)) == [1, 2, 3])
        let error = #expect(throws: StoreError.self) { try load(stored, try disk.ring(2)) }
        #expect(error?.kind == .misconfigured && "\(error!)".contains("not found; add the key"))
    }

    @Test func `an encrypted object cannot be decrypted under another object's name`() throws {
        let ring = try disk.ring(1)
        let stored = try store([1, 2, 3], ring, "a")
        let error = #expect(throws: StoreError.self) { try load(stored, ring, "b") }
        #expect(error?.kind == .damaged)
    }

    @Test(arguments: Fuzz.seeds)
    func `a corrupted object is rejected or still decodes to the original bytes`(seed: Seed) throws
    {
        let ring = try disk.ring(1)
        try Fuzz.run(seed, rounds: 60) { generator in
            let ring = generator.chance(0.5) ? ring : .none
            let bytes = content(generator.within(0...1_200_000), &generator)
            var stored = try store(bytes, ring)
            let before = stored.bytes
            switch generator.below(3) {
            case 0: stored.bytes.removeLast(generator.within(1...stored.bytes.count))
            case 1:
                stored.bytes[generator.below(stored.bytes.count)] ^= 1 << UInt8(generator.below(8))
            default: stored.bytes += generator.bytes(generator.within(1...40))
            }
            if stored.bytes == before { return }
            do {
                // Some bits of a zstd frame do not affect its content.
                #expect(try load(stored, ring) == bytes)
            } catch is StoreError {}
        }
    }

    @Test
    func `upload verification fails if the store returns another valid object of the same size`()
        throws
    {
        let other = try store([1, 2, 4], .none)
        let uploaded = try store([1, 2, 3], .none)
        try #require(other.bytes.count == uploaded.bytes.count)
        var decoder = ObjectFile.Decoder(
            uploaded.sums,
            isSealed: false,
            .none,
            context: "a",
            .readBack(of: try disk.open("/object", .read))
        )
        let error = #expect(throws: StoreError.self) { try decoder.add(other.bytes) }
        #expect(error?.kind == .damaged)
    }

    @Test(arguments: [1, 31, 33, 5000])
    func `a snapshot's trailing checksum is verified however the file is split`(size: Int) {
        func hash(_ bytes: [UInt8]) -> SnapshotHash {
            let hash = SnapshotHash()
            for start in stride(from: 0, to: bytes.count, by: size) {
                hash.add(Array(bytes[start...].prefix(size)))
            }
            return hash
        }
        let database = [UInt8](repeating: 5, count: 1024)
        let bare = hash(database)
        let file = database + bare.addTrailer()
        let (sha256, hasTrailer) = hash(file).finish()
        #expect(hasTrailer && sha256 == bare.finish().sha256)
        #expect(!hash(database).finish().hasTrailer)
        #expect(!hash([6] + file.dropFirst()).finish().hasTrailer)
    }

    @Test func `an unencrypted backup can be decompressed with the zstd command`() async throws {
        try require("zstd", isThere: installed("zstd") != nil)
        let folder = try TemporaryDirectory("zstd")
        defer { folder.remove() }
        let real = FileDisk()
        let source = try real.open("\(folder.path)/plain", .create)
        try source.write([UInt8](repeating: 9, count: 3_000_000), at: 0)
        let object = try real.open("\(folder.path)/object.zst", .create)
        _ = try ObjectFile.encode(source, to: object, .none, context: "")
        #expect(try object.size() < 1000)
        let zstd = try #require(installed("zstd"))
        let end = try await Program.run(zstd, ["-q", "-d", "\(folder.path)/object.zst"])
        #expect(end.status == 0, "\(end.errors)")
        let plain = try real.read("\(folder.path)/plain")
        #expect(try real.read("\(folder.path)/object") == plain)
    }
}
