import DiskIO
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct DirectoryArchiveTests {
    private let disk = MemoryDisk()

    @Test(arguments: [1, 7, 4096])
    func `a directory arrives whole, without its lock files`(chunk: Int) throws {
        let files: [String: [UInt8]] = [
            "00000001.values": Array(0..<200), "data.mdb": [1], "rows.mdb": [2, 3], "suspect": [],
        ]
        try disk.createDirectory("/store")
        for (name, bytes) in files { try disk.replace("/store/\(name)", with: bytes) }
        try disk.replace("/store/rows.mdb-lock", with: [9])
        let archive = try DirectoryArchive.open("/store", on: disk)
        var sent: [UInt8] = []
        while case let piece = try archive.read(at: Int64(sent.count), count: chunk), !piece.isEmpty
        {
            sent += piece
        }
        #expect(try archive.size() == Int64(sent.count))
        try disk.replace("/received", with: sent)
        try DirectoryArchive.unpack("/received", to: "/copy", on: disk)
        #expect(try disk.list("/copy") == files.keys.sorted())
        for (name, bytes) in files { #expect(try disk.read("/copy/\(name)") == bytes) }
        #expect(try disk.status("/received") == nil)
    }

    @Test func `the one file that 0.6.0 sends becomes the database`() throws {
        try disk.replace("/received", with: Array(0..<100))
        try DirectoryArchive.unpack("/received", to: "/copy", on: disk)
        #expect(try disk.read("/copy/data.mdb") == Array(0..<100))
    }
}
