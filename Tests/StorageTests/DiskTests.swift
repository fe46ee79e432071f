import DiskIO
import Storage
import StorageDoubles
import TestKit
import Testing

/// The real disk and the in-memory disk behave the same.
@Suite struct DiskTests {
    enum Subject: CaseIterable {
        case file
        case memory
    }

    private func withDisk(
        _ subject: Subject,
        _ body: (any Disk, String) throws -> Void
    ) throws {
        switch subject {
        case .memory:
            let disk = MemoryDisk()
            try disk.createDirectory("/tmp/it")
            try body(disk, "/tmp/it")
        case .file:
            let directory = try TemporaryDirectory("storage-disk")
            defer { directory.remove() }
            try body(FileDisk(), directory.path)
        }
    }

    private func kind(_ body: () throws -> Void) -> DiskError.Kind? {
        do {
            try body()
            return nil
        } catch {
            return (error as? DiskError)?.kind
        }
    }

    @Test func `a large file written with incremental syncing is synced every 8 MiB`() throws {
        let disk = MemoryDisk()
        let file = try disk.open("/large", .create)
        let (before, piece) = (disk.syncs, [UInt8](repeating: 1, count: 5 << 20))
        var syncs: [Int] = []
        for index in 0..<7 {
            try file.writePaced(piece, at: Int64(index * piece.count))
            syncs.append(disk.syncs - before)
        }
        #expect(syncs == [0, 1, 1, 2, 3, 3, 4])
        #expect(try file.size() == 35 << 20)
    }

    @Test(arguments: Subject.allCases)
    func `a symlink resolves to its target, and is renamed or removed independently of it`(
        subject: Subject
    )
        throws
    {
        try withDisk(subject) { disk, root in
            try disk.createDirectory("\(root)/far/data")
            try disk.link("\(root)/near", to: "\(root)/far/data")
            #expect(try disk.target(of: "\(root)/near") == "\(root)/far/data")
            #expect(try disk.target(of: "\(root)/far") == nil)
            #expect(try disk.target(of: "\(root)/none") == nil)
            try disk.replace("\(root)/near/a", with: [1])
            #expect(try disk.read("\(root)/far/data/a") == [1])
            #expect(kind { try disk.link("\(root)/near", to: "/x") } == .alreadyExists)
            try disk.rename("\(root)/near", to: "\(root)/other")
            #expect(try disk.list("\(root)/other") == ["a"])
            try disk.removeAll("\(root)/far")
            #expect(try disk.status("\(root)/other") == nil)
            #expect(try disk.list(root) == ["other"])
            try disk.remove("\(root)/other")
            #expect(try disk.list(root).isEmpty)
        }
    }

    @Test(arguments: Subject.allCases)
    func `removing a directory does not follow its symlinks`(subject: Subject) throws {
        try withDisk(subject) { disk, root in
            try disk.createDirectory("\(root)/elsewhere")
            try disk.replace("\(root)/elsewhere/a", with: [1])
            try disk.createDirectory("\(root)/old/data")
            try disk.link("\(root)/old/data/wal", to: "\(root)/elsewhere")
            try disk.link("\(root)/old/data/gone", to: "\(root)/nowhere")
            try disk.removeAll("\(root)/old")
            #expect(try disk.list(root) == ["elsewhere"])
            #expect(try disk.read("\(root)/elsewhere/a") == [1])
        }
    }

    @Test(arguments: Subject.allCases)
    func `files are written, read, truncated and listed`(subject: Subject) throws {
        try withDisk(subject) { disk, root in
            try disk.createDirectory("\(root)/a/b")
            try disk.createDirectory("\(root)/a/b/")
            let file = try disk.open("\(root)/a/b/f", .create)
            try file.write([1, 2, 3], at: 0)
            try file.write([9], at: 5)
            try file.sync()
            #expect(try file.size() == 6)
            #expect(try file.read(at: 1, count: 100) == [2, 3, 0, 0, 9])
            #expect(try file.read(at: 7, count: 1) == [])
            try file.truncate(to: 2)
            #expect(try disk.read("\(root)/a/b/f") == [1, 2])
            _ = try disk.open("\(root)/a/b/E", .createOrOpen)
            #expect(try disk.list("\(root)/a/b") == ["E", "f"])
            try disk.rename("\(root)/a/b/f", to: "\(root)/a/b/E")
            try disk.syncDirectory("\(root)/a/b")
            #expect(try disk.read("\(root)/a/b/E") == [1, 2])
            try disk.removeAll("\(root)/a")
            #expect(try disk.status("\(root)/a") == nil)
        }
    }

    @Test(arguments: Subject.allCases)
    func `file status distinguishes files, directories and replaced files`(subject: Subject) throws
    {
        try withDisk(subject) { disk, root in
            #expect(try disk.status("\(root)/f") == nil)
            try disk.replace("\(root)/f", with: [1, 2])
            let first = try #require(try disk.status("\(root)/f"))
            #expect(first.size == 2 && !first.isDirectory)
            #expect(try disk.status(root)?.isDirectory == true)
            #expect(try disk.status(root)?.device == first.device)
            try disk.replace("\(root)/f", with: [3])
            #expect(try disk.status("\(root)/f")?.inode != first.inode)
            #expect(try disk.read("\(root)/f") == [3])
            #expect(try disk.list(root) == ["f"])
        }
    }

    @Test(arguments: Subject.allCases)
    func `failed file operations are classified as not found, already exists, too large or other`(
        subject: Subject
    ) throws {
        try withDisk(subject) { disk, root in
            try disk.replace("\(root)/f", with: [1, 2, 3])
            #expect(kind { _ = try disk.open("\(root)/none", .read) } == .notFound)
            #expect(kind { _ = try disk.open("\(root)/none", .write) } == .notFound)
            #expect(kind { _ = try disk.open("\(root)/f", .create) } == .alreadyExists)
            #expect(kind { _ = try disk.list("\(root)/none") } == .notFound)
            #expect(kind { try disk.rename("\(root)/none", to: "\(root)/x") } == .notFound)
            #expect(kind { try disk.remove("\(root)/none") } == .notFound)
            #expect(kind { _ = try disk.read("\(root)/f", maxSize: 2) } == .tooLarge)
            #expect(kind { try disk.createDirectory("\(root)/f") } == .alreadyExists)
            let file = try disk.open("\(root)/f", .read)
            #expect(kind { try file.write([1], at: 0) } == .other)
            file.close()
            #expect(kind { _ = try file.read(at: 0, count: 1) } == .other)
            let error = #expect(throws: DiskError.self) { try disk.remove("\(root)/none") }
            #expect(error?.description.contains("cannot remove \(root)/none: ") == true)
        }
    }

    @Test(arguments: Subject.allCases)
    func `a file lock has only one holder at a time`(subject: Subject) throws {
        try withDisk(subject) { disk, root in
            let lock = try disk.lock("\(root)/lock")
            #expect(kind { _ = try disk.lock("\(root)/lock") } == .locked)
            #expect(kind { _ = try disk.lockToRead("\(root)/lock") } == .locked)
            lock.release()
            let again = try disk.lock("\(root)/lock")
            again.release()
        }
    }

    @Test(arguments: Subject.allCases)
    func `a disk reports its free space`(subject: Subject) throws {
        try withDisk(subject) { disk, root in
            let bytes = try disk.freeSpace(root)
            #expect(bytes > 0)
        }
    }

    @Test func `a full disk refuses writes until a file is removed`() throws {
        let disk = MemoryDisk(capacity: 10)
        try disk.replace("/f", with: [UInt8](repeating: 1, count: 8))
        #expect(try disk.freeSpace("/") == 2)
        #expect(kind { try disk.replace("/g", with: [1, 2, 3]) } == .noSpace)
        try disk.remove("/f")
        try disk.replace("/g", with: [1, 2, 3])
        #expect(try disk.freeSpace("/") == 7)
    }

    @Test(arguments: Seed.batch(50))
    func `an atomically replaced file has the old or the new contents after any crash`(seed: Seed)
        throws
    {
        let old = [UInt8](repeating: 1, count: 2000)
        let new = [UInt8](repeating: 2, count: 3000)
        for syncs in 2...4 {
            let disk = MemoryDisk(crashAfterSyncs: syncs)
            try disk.replace("/f", with: old)
            let isDone = kind { try disk.replace("/f", with: new) } == nil
            let after = try disk.afterPowerLoss(seed: seed.value).read("/f")
            #expect(isDone ? after == new : after == old || after == new)
            #expect(isDone == (syncs == 4))
        }
    }

    @Test
    func `file names and contents that were not synced can be lost in a power failure`() throws {
        let disk = MemoryDisk()
        let file = try disk.open("/f", .create)
        try file.write([1], at: 0)
        try file.sync()
        #expect(try disk.afterPowerLoss(seed: 1, tear: .nothing).status("/f") == nil)
        #expect(try disk.afterPowerLoss(seed: 1, tear: .everything).read("/f") == [1])
        try disk.syncDirectory("/")
        try file.write([2], at: 0)
        #expect(try disk.afterPowerLoss(seed: 1, tear: .nothing).read("/f") == [1])
        disk.failSync()
        #expect(kind { try file.sync() } == .ioFailure)
        try file.sync()
        #expect(try disk.read("/f") == [2])
        #expect(try disk.afterPowerLoss(seed: 1, tear: .everything).read("/f") == [1])
    }
}
