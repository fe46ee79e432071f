import Foundation
import Keyspace
import KeyspaceDoubles
import LMDBStore
import TestKit
import Testing

/// Defragmentation frees unused space, and a crash during it loses nothing.
@Suite struct DefragmentationTests {
    private static let mapSize = 1 << 26

    private func with(_ body: (_ directory: String) throws -> Void) throws {
        let directory = try TemporaryDirectory("keyspace-defragmentation")
        defer { directory.remove() }
        try body(directory.path)
    }

    private func open(_ directory: String) throws -> LMDBBackend {
        try LMDBBackend(directory: directory, mapSize: Self.mapSize)
    }

    private func batch(_ number: UInt64, puts: Range<Int64>, deletes: Range<Int64>) -> WriteBatch {
        var batch = WriteBatch(number: number)
        let value = [UInt8](repeating: 7, count: 2_000)
        batch.records = puts.map { .init(key: RecordKey(Revision(main: $0)), value: value) }
        batch.deletions = deletes.map { RecordKey(Revision(main: $0)) }
        batch.writes = [.init(bucket: .meta, key: [1], value: [UInt8(number)])]
        return batch
    }

    /// A store most of which has been deleted.
    private func filled(_ directory: String) throws -> LMDBBackend {
        let backend = try open(directory)
        try backend.commit(batch(1, puts: 2..<2_002, deletes: 0..<0))
        try backend.commit(batch(2, puts: 3_000..<3_010, deletes: 2..<1_902))
        try backend.renewReader()
        return backend
    }

    private func revisions(_ backend: any Backend) throws -> [Int64] {
        var found: [Int64] = []
        try backend.scan(.key, from: []) { key, _ in
            if let row = RecordKey(key) { found.append(row.revision.main) }
            return true
        }
        return found
    }

    private func revisions(_ view: any BackendView) throws -> [Int64] {
        var found: [Int64] = []
        try view.scan(.key, from: []) { key, _ in
            if let row = RecordKey(key) { found.append(row.revision.main) }
            return true
        }
        return found
    }

    private let left = Array(1_902..<2_002) + Array(3_000..<3_010) as [Int64]

    @Test func `defragmentation shrinks the file and keeps the data`() throws {
        try with { directory in
            let backend = try filled(directory)
            let before = backend.sizeOnDisk
            let view = try backend.openView()
            #expect(try backend.defragment() == nil)
            #expect(backend.sizeOnDisk < before / 5)
            #expect(backend.sizeInUse <= backend.sizeOnDisk)
            #expect(try revisions(backend) == left)
            #expect(try backend.get(.meta, [1]) == [2])
            // A view of the old file keeps working.
            #expect(try revisions(view) == left)
            try backend.commit(batch(3, puts: 4_000..<4_001, deletes: 1_902..<1_903))
            try backend.renewReader()
            #expect(try revisions(backend) == left.dropFirst() + [4_000])
            #expect(try revisions(view) == left)
            view.close()
            // Defragment again after the old readers are gone, then reopen the store.
            #expect(try backend.defragment() == nil)
            try backend.commit(batch(4, puts: 5_000..<5_001, deletes: 0..<0))
            backend.close()
            let next = try open(directory)
            #expect(try revisions(next) == left.dropFirst() + [4_000, 5_000])
            next.close()
        }
    }

    /// The possible states after a crash: a partial or complete temporary copy, a missing lock
    /// file, or the copy already renamed.
    @Test(arguments: ["half a copy", "a copy", "no lock", "in place"])
    func `a crash at any step of a defragmentation leaves an intact store`(step: String) throws {
        try with { directory in
            var backend = try filled(directory)
            backend.close()
            try leaveCompactCopy(in: directory)
            let copy = "\(directory)/rows.mdb.compact"
            let files = FileManager.default
            switch step {
            case "half a copy":
                let bytes = try readFile(copy)
                try Data(bytes.prefix(bytes.count / 2)).write(to: URL(fileURLWithPath: copy))
            case "a copy": break
            case "no lock": try files.removeItem(atPath: "\(directory)/rows.mdb-lock")
            default:
                try files.removeItem(atPath: "\(directory)/rows.mdb-lock")
                try files.removeItem(atPath: "\(directory)/rows.mdb")
                try files.moveItem(atPath: copy, toPath: "\(directory)/rows.mdb")
            }
            backend = try open(directory)
            #expect(try revisions(backend) == left)
            #expect(!files.fileExists(atPath: copy))
            try backend.commit(batch(3, puts: 4_000..<4_001, deletes: 0..<0))
            try backend.renewReader()
            #expect(try revisions(backend) == left + [4_000])
            backend.close()
        }
    }

    @Test func `a defragmentation that cannot write its copy changes nothing`() throws {
        try with { directory in
            let backend = try filled(directory)
            defer { backend.close() }
            // A directory occupies the copy's path.
            let copy = "\(directory)/rows.mdb.compact"
            try FileManager.default.createDirectory(
                atPath: copy,
                withIntermediateDirectories: false
            )
            #expect(try backend.defragment()?.path == copy)
            #expect(backend.upkeep == .idle)
            try backend.commit(batch(3, puts: 4_000..<4_001, deletes: 0..<0))
            try backend.renewReader()
            #expect(try revisions(backend) == left + [4_000])
        }
    }

    @Test
    func `repeated defragmentations with open views do not exhaust LMDB's reader slots`() throws {
        try with { directory in
            let backend = try filled(directory)
            defer { backend.close() }
            for number in 0..<20 as Range<UInt64> {
                let views = try (0..<10).map { _ in try backend.openView() }
                #expect(try backend.defragment() == nil)
                let first = 4_000 + Int64(number)
                try backend.commit(batch(3 + number, puts: first..<first + 1, deletes: 0..<0))
                try backend.renewReader()
                for view in views { view.close() }
            }
            #expect(try revisions(backend).count == left.count + 20)
        }
    }

    @Test
    func `the backend's hash depends on its keys and values, not on how they were written`() throws
    {
        try with { directory in
            let backend = try filled(directory)
            defer { backend.close() }
            let view = try backend.openView()
            let hash = try StoreHash.run(on: view)
            let other = MemoryBackend()
            var all = batch(1, puts: 0..<0, deletes: 0..<0)
            let value = [UInt8](repeating: 7, count: 2_000)
            all.records = left.map { .init(key: RecordKey(Revision(main: $0)), value: value) }
            all.writes = [.init(bucket: .meta, key: [1], value: [2])]
            try other.commit(all)
            #expect(try StoreHash.run(on: other.openView()) == hash)
            // The hash ignores the applied index, term and storage version, and nothing else.
            var progress = WriteBatch(number: 2)
            progress.writes = [
                .init(bucket: .meta, key: MetaKey.consistentIndex, value: [9]),
                .init(bucket: .meta, key: MetaKey.term, value: [9]),
                .init(bucket: .meta, key: MetaKey.storageVersion, value: [9]),
            ]
            try other.commit(progress)
            #expect(try StoreHash.run(on: other.openView()) == hash)
            var change = WriteBatch(number: 3)
            change.writes = [.init(bucket: .alarm, key: [9], value: [])]
            try other.commit(change)
            #expect(try StoreHash.run(on: other.openView()) != hash)
        }
    }
}

/// Leaves the files of a closed store as they are just before a compact copy is renamed.
func leaveCompactCopy(in directory: String) throws {
    let (files, other) = (FileManager.default, try TemporaryDirectory("keyspace-copy"))
    defer { other.remove() }
    try files.copyItem(atPath: directory, toPath: other.path + "/store")
    let backend = try LMDBBackend(directory: other.path + "/store", mapSize: 1 << 26)
    #expect(try backend.defragment() == nil)
    backend.close()
    try files.moveItem(
        atPath: other.path + "/store/rows.mdb",
        toPath: directory + "/rows.mdb.compact"
    )
}
