import DiskIO
import Raft
import Storage
import StorageDoubles
import TestKit
import Testing

@Suite struct WALReaderTests {
    private let disk = MemoryDisk()

    /// Entries 1 to 60 of term 3, then 61 to 120 of term 4, which overwrite 40 of term 3.
    init() throws {
        let wal = try makeWAL(on: disk)
        for entry in entries(1...100) + entries(61...120, term: 4) {
            try wal.append([entry], hardState: state(term: entry.term.rawValue, commit: 0))
            try wal.sync()
        }
        try wal.append([], hardState: state(term: 4, commit: 120))
        try wal.sync()
        wal.close()
    }

    private func read(from first: UInt64, _ cursor: WALReader.Cursor?) throws -> WALReader.Page {
        let runs = [
            TermRun(last: LogIndex(rawValue: 60), term: Term(rawValue: 3)),
            TermRun(last: LogIndex(rawValue: 120), term: Term(rawValue: 4)),
        ]
        let request = EntryRequest(
            peer: NodeID(rawValue: 2),
            first: LogIndex(rawValue: first),
            terms: runs.filter { $0.last.rawValue >= first },
            maxSize: 1_000
        )
        let reader = WALReader(on: disk, directory: walDirectory)
        return try reader.perform(.init(request, from: cursor))
    }

    @Test(arguments: [true, false])
    func `reads pass over overwritten entries`(keepsCursor: Bool) throws {
        var found: [Entry] = []
        var cursor: WALReader.Cursor?
        while found.count < 120 {
            let page = try read(from: UInt64(found.count) + 1, cursor)
            #expect(page.entries.count <= 10)
            found += page.entries
            if keepsCursor { cursor = page.cursor }
        }
        #expect(found == entries(1...60) + entries(61...120, term: 4))
    }

    @Test func `a damaged entry is never returned`() throws {
        let path = walDirectory + "/" + (try #require(segmentFiles(on: disk).first))
        var bytes = try disk.read(path)
        bytes[150] ^= 1
        try disk.replace(path, with: bytes)
        #expect(throws: WALError.self) { try read(from: 1, nil) }
    }
}
