import DiskIO
import Storage
import StorageDoubles
import TestKit
import Testing

/// The check of a bbolt file that is not kept.
@Suite struct BoltStreamTests {
    private func digest(of buckets: Buckets) -> RowDigest {
        var all = RowDigest()
        for bucket in buckets {
            var rows = RowDigest()
            for row in bucket.rows { rows.add(row.key.span, row.value.span) }
            all.add(bucket: Array(bucket.name.utf8).span, rows)
        }
        return all
    }

    private func check(_ bytes: [UInt8], inPiecesOf size: Int = 5000) throws -> RowDigest {
        var check = BoltStreamCheck(named: "test")
        for start in stride(from: 0, to: bytes.count, by: size) {
            try check.add(Array(bytes[start...].prefix(size)))
        }
        return try check.finish()
    }

    private func file(_ buckets: Buckets) throws -> [UInt8] {
        let disk = try memoryDisk()
        _ = try makeSnapshot(buckets, on: disk, pageSize: 1024)
        return try disk.read(snapshotPath)
    }

    @Test(arguments: Seed.batch(10))
    func `the digest of a streamed bbolt file's keys and values does not depend on chunk size`(
        seed: Seed
    )
        throws
    {
        var generator = seed.generator()
        let buckets: Buckets = (10..<30).map { number in
            ("b\(number)", generator.rows(generator.pick([0, 1, 5, 800]), valueMax: 9000))
        }
        let size = generator.pick([61, 1024, 100_000])
        #expect(try check(try file(buckets), inPiecesOf: size) == digest(of: buckets))
    }

    @Test(arguments: Seed.batch(4))
    func `verifying a streamed bbolt file detects bit flips that change its keys or values`(
        seed: Seed
    ) throws {
        var generator = seed.generator()
        let buckets: Buckets = [
            ("auth", generator.rows(1, valueMax: 10)), ("key", generator.rows(150, valueMax: 20)),
        ]
        let (intact, expected) = (try file(buckets), digest(of: buckets))
        var refused = 0
        for _ in 0..<2000 {
            var bytes = intact
            bytes[generator.below(bytes.count)] ^= 1 << UInt8(generator.below(8))
            guard (try? check(bytes)) == expected else {
                refused += 1
                continue
            }
            let disk = try memoryDisk()
            try disk.replace(snapshotPath, with: bytes)
            let found = try readSnapshot(on: disk).buckets
            #expect(found.map(\.rows) == buckets.map(\.rows))
        }
        #expect(refused > 500)
    }

    @Test func `a streamed bbolt file that is cut off or extended is refused`() throws {
        let bytes = try file([("key", [Row(key: [1], value: [UInt8](repeating: 2, count: 3000))])])
        for length in stride(from: 0, to: bytes.count, by: 256) {
            #expect(throws: BoltError.self) { try check(Array(bytes.prefix(length))) }
        }
        for extra in [1, 32, 1024] {
            #expect(throws: BoltError.self) { try check(bytes + repeatElement(0, count: extra)) }
        }
    }
}
