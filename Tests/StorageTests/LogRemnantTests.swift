import DiskIO
import Raft
import Storage
import StorageDoubles
import Testing

/// Reading the entries after a database's consistent index from a damaged WAL.
@Suite struct LogRemnantTests {
    private let directory = "/data/member/wal"
    private var segment: String { directory + "/0000000000000000-0000000000000000.wal" }

    private func entry(_ index: UInt64, term: UInt64 = 2) -> Entry {
        Entry(
            term: Term(rawValue: term),
            index: LogIndex(rawValue: index),
            data: Array("<entry \(index) of term \(term)>".utf8)
        )
    }

    private func log(_ written: [Entry]) throws -> MemoryDisk {
        let disk = MemoryDisk()
        let wal = try WAL.create(on: disk, directory: directory, metadata: [1], segmentSize: 4096)
        defer { wal.close() }
        for entry in written { try wal.append([entry], hardState: HardState(term: entry.term)) }
        try wal.sync()
        return disk
    }

    private func offset(of entry: Entry, on disk: MemoryDisk) throws -> Int {
        let bytes: [UInt8] = try disk.read(segment, maxSize: 1 << 20)
        let found: Int? = bytes.indices.first { bytes[$0...].starts(with: entry.data) }
        return try #require(found)
    }

    private func remnant(_ disk: MemoryDisk, after index: UInt64, term: UInt64 = 2) throws
        -> LogRemnant
    {
        let (applied, last) = (LogIndex(rawValue: index), Term(rawValue: term))
        return try LogRemnant(in: directory, on: disk, after: applied, term: last)
    }

    @Test func `a flipped bit costs no entry if the database is past it, and never adds one`()
        throws
    {
        let written: [Entry] = (1...8 as ClosedRange<UInt64>).map { entry($0) }
        let wanted = Array(written[5...])
        let disk = try log(written)
        let harmless = try offset(of: written[4], on: disk)
        let end = try offset(of: written[7], on: disk) + 100
        for position in 0..<end {
            for bit in 0..<8 {
                try disk.rot(segment, at: Int64(position), bit: bit)
                let found = try remnant(disk, after: 5).entries
                try disk.rot(segment, at: Int64(position), bit: bit)
                let isRight = position <= harmless ? found == wanted : wanted.starts(with: found)
                if !isRight { Issue.record("byte \(position), bit \(bit): \(found)") }
            }
        }
    }

    @Test func `entries of two leaders are not joined across a lost record`() throws {
        let lost = entry(3, term: 3)
        let written = [entry(1), entry(2), entry(3), lost, entry(4, term: 3)]
        let disk = try log(written)
        #expect(try remnant(disk, after: 1).entries == [entry(2), lost, entry(4, term: 3)])
        try disk.rot(segment, at: Int64(try offset(of: lost, on: disk)), bit: 0)
        #expect(try remnant(disk, after: 1).entries == [entry(2), entry(3)])
    }

    @Test func `entries of a term before the database's are left out`() throws {
        let disk = try log([entry(1), entry(2), entry(3)])
        #expect(try remnant(disk, after: 2, term: 3).entries.isEmpty)
        #expect(try remnant(disk, after: 2, term: 0).appliedTerm.rawValue == 2)
    }
}
