import Foundation
import Keyspace
import KeyspaceDoubles
import LMDBStore
import TestKit
import Testing

/// Damaged pages must be detected before LMDB reads them and crashes the process. A crash here
/// aborts all tests.
@Suite struct LMDBCheckTests {
    /// A store with tables of several levels, large values, and pages that are free.
    private static func example(_ path: String) throws -> (bytes: [UInt8], rows: Int) {
        let backend = try LMDBBackend(directory: path, mapSize: 64 << 20)
        for number in 1...25 as ClosedRange<UInt64> {
            var batch = WriteBatch(number: number)
            let first = Int64(number) * 100
            batch.records = (first..<first + 60).map { main in
                let size = main % 71 == 0 ? 9000 : 60
                return .init(
                    key: RecordKey(Revision(main: main)),
                    value: [UInt8](repeating: UInt8(truncatingIfNeeded: main), count: size)
                )
            }
            batch.deletions =
                number < 3
                ? [] : (first - 200..<first - 160).map { RecordKey(Revision(main: $0)) }
            batch.writes = [
                .init(bucket: .meta, key: Array("number".utf8), value: [UInt8(number)]),
                .init(bucket: .lease, key: Array("\(number)".utf8), value: [1]),
            ]
            try backend.commit(batch)
        }
        try backend.renewReader()
        let rows = try count(backend)
        backend.close()
        return (try readFile(path + "/rows.mdb"), rows)
    }

    private static func count(_ backend: LMDBBackend) throws -> Int {
        var rows = 0
        for bucket in Bucket.allCases {
            try backend.scan(bucket, from: []) { _, _ in
                rows += 1
                return true
            }
        }
        return rows
    }

    /// Opens and uses a store with these bytes. Returns its row count or the error.
    private func open(_ bytes: [UInt8]) throws -> Result<Int, BackendError> {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        try Data(bytes).write(to: URL(fileURLWithPath: directory.path + "/rows.mdb"))
        do {
            let backend = try LMDBBackend(directory: directory.path, mapSize: 64 << 20)
            defer { backend.close() }
            return .success(try Self.count(backend))
        } catch let error as BackendError {
            return .failure(error)
        }
    }

    @Test func `intact stores pass the page check, whether empty, large or defragmented`() throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        for _ in 0..<3 {
            let backend = try LMDBBackend(directory: directory.path, mapSize: 64 << 20)
            try backend.renewReader()
            backend.close()
        }
        let example = try Self.example(directory.path)
        #expect(try open(example.bytes).get() == example.rows)
        let backend = try LMDBBackend(directory: directory.path, mapSize: 64 << 20)
        #expect(try backend.defragment() == nil)
        backend.close()
        let packed = try readFile(directory.path + "/rows.mdb")
        #expect(packed.count < example.bytes.count)
        #expect(try open(packed).get() == example.rows)
    }

    @Test func `a zeroed page is detected unless it is unused`() throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        let example = try Self.example(directory.path)
        var refused = 0
        for page in 0..<example.bytes.count / 4096 {
            var bytes = example.bytes
            bytes.replaceSubrange(
                page * 4096..<(page + 1) * 4096,
                with: repeatElement(0, count: 4096)
            )
            switch try open(bytes) {
            case .success(let rows): #expect(rows == example.rows)
            case .failure(let error):
                #expect(error.kind == .corrupted, "\(error)")
                refused += 1
            }
        }
        // Free pages are not checked.
        #expect(refused > 20, "\(refused) of \(example.bytes.count / 4096)")
    }

    @Test func `a misplaced page and a truncated file are detected`() throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        let example = try Self.example(directory.path)
        let leaf = try #require(
            (2..<example.bytes.count / 4096).first { page in
                var bytes = example.bytes
                bytes[page * 4096 + 9 + 1] = 0
                return (try? open(bytes).get()) == nil
            }
        )
        var bytes = example.bytes
        for index in 0..<4096 { bytes[leaf * 4096 + index] = bytes[4096 + index] }
        #expect(try refusal(bytes).contains("page \(leaf) "))
        bytes = Array(example.bytes.prefix(leaf * 4096 + 100))
        #expect(try refusal(bytes).contains("page"))
    }

    @Test func `meta pages that disagree on the page size are detected`() throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        let example = try Self.example(directory.path)
        for head in 0...1 {
            // 0x1000 bytes become 0x2000.
            var bytes = example.bytes
            bytes[head * 4096 + 41] = 0x20
            guard case .failure(let error) = try open(bytes) else {
                Issue.record("head \(head) is believed")
                continue
            }
            #expect([.corrupted, .other].contains(error.kind), "\(error)")
        }
    }

    @Test func `a meta page that overwrote the other one is detected`() throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        let example = try Self.example(directory.path)
        for (from, to) in [(0, 4096), (4096, 0)] {
            var bytes = example.bytes
            bytes.replaceSubrange(to..<to + 4096, with: example.bytes[from..<from + 4096])
            // Make the source meta page unusable.
            for index in from + 88..<from + 152 { bytes[index] = 0 }
            #expect(try refusal(bytes).contains("meta pages are swapped"))
        }
    }

    /// The table `lease` has rows, and `alarm` has none. The offsets are those of the flags, the
    /// depth, and the highest byte of each page count.
    @Test(arguments: ["lease", "alarm"], [4, 6, 15, 23, 31])
    func `an LMDB table with a damaged descriptor is refused`(name: String, offset: Int) throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        var bytes = try Self.example(directory.path).bytes
        for key in bytes.ranges(of: Array(name.utf8)) { bytes[key.upperBound + offset] = 0x70 }
        #expect(try refusal(bytes).contains("invalid descriptor"))
    }

    /// The offsets are those of the highest byte of each page count in a meta page.
    @Test(arguments: [55, 63, 71, 103, 111, 119])
    func `an LMDB meta page with an impossible page count is refused`(offset: Int) throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        var bytes = try Self.example(directory.path).bytes
        for page in 0...1 { bytes[page * 4096 + offset] = 0xF0 }
        #expect(try refusal(bytes).contains("invalid descriptor"))
    }

    @Test func `an LMDB table whose keys were all deleted passes the page check`() throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        let backend = try LMDBBackend(directory: directory.path, mapSize: 64 << 20)
        let large = [UInt8](repeating: 1, count: 9000)
        for (number, value) in [(1, large), (2, nil)] as [(UInt64, [UInt8]?)] {
            var batch = WriteBatch(number: number)
            batch.writes = (0..<1000).map {
                .init(bucket: .lease, key: Array("\($0)".utf8), value: value)
            }
            try backend.commit(batch)
        }
        backend.close()
        #expect(try open(try readFile(directory.path + "/rows.mdb")).get() == 0)
    }

    @Test func `a store of LMDB 1.0 is reported as another format, and not as damaged`() throws {
        // The start of a file that LMDB 1.0.4 wrote: the page's type, the magic and the version.
        var bytes = [UInt8](repeating: 0, count: 8192)
        bytes[18] = 0x08
        bytes.replaceSubrange(24..<29, with: [0xDE, 0xC0, 0xEF, 0xBE, 0x03])
        guard case .failure(let error) = try open(bytes) else {
            Issue.record("the store was opened")
            return
        }
        #expect(error.kind == .otherFormat, "\(error)")
        bytes[24] = 0
        #expect(try refusal(bytes) != "none")
    }

    private func refusal(_ bytes: [UInt8]) throws -> String {
        guard case .failure(let error) = try open(bytes) else { return "none" }
        #expect(error.kind == .corrupted)
        return error.description
    }

    @Test(arguments: Fuzz.seeds)
    func `a fuzzed store either opens or is reported as damaged`(seed: Seed) throws {
        let directory = try TemporaryDirectory("keyspace-check")
        defer { directory.remove() }
        let example = try Self.example(directory.path)
        let mutation = Mutation(maxCount: 4096)
        Fuzz.run(seed, rounds: 100) { random in
            var bytes = example.bytes
            let page = random.below(bytes.count / 4096)
            let place = page * 4096..<(page + 1) * 4096
            // Mostly the beginning, where offsets and counts are.
            let part =
                random.chance(0.7)
                ? place.lowerBound..<place.lowerBound + 64 : random.chance(0.5) ? place : 0..<8192
            var changed = mutation.apply(to: Array(bytes[part]), &random)
            changed = Array((changed + Array(bytes[part])).prefix(part.count))
            bytes.replaceSubrange(part, with: changed)
            do {
                if case .failure(let error) = try open(bytes) {
                    #expect([.corrupted, .other].contains(error.kind), "\(error)")
                }
            } catch {
                Issue.record("\(error)")
            }
        }
    }
}
