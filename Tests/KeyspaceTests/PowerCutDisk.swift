import DiskIO

/// The real disk, which notes what a power cut would leave of one directory before each write.
///
/// LMDB writes past it, and is trusted to make its own commits atomic and durable.
final class PowerCutDisk: Disk, @unchecked Sendable {  // the tests use one thread
    typealias Image = [String: [UInt8]]

    private let base = FileDisk()
    private let directory: String
    /// An open file for each name, as of the last sync of the directory.
    private var durableNames: [String: any DiskFile] = [:]
    private var durableInodes: [String: UInt64] = [:]
    /// By inode, for the files that were written through this disk.
    private var durableBytes: [UInt64: [UInt8]] = [:]
    /// Keeps inodes from being reused.
    private var opened: [any DiskFile] = []
    private(set) var images: [Image] = []
    var freeBytes = Int64.max

    init(watching directory: String) throws {
        self.directory = directory
        try noteNames()
    }

    private func noteNames() throws(DiskError) {
        (durableNames, durableInodes) = try present()
    }

    private func present() throws(DiskError) -> ([String: any DiskFile], [String: UInt64]) {
        var (files, inodes) = ([String: any DiskFile](), [String: UInt64]())
        for name in try base.list(directory) where !name.contains("lock") {
            files[name] = try base.open("\(directory)/\(name)", .read)
            inodes[name] = try base.status("\(directory)/\(name)")?.inode
        }
        return (files, inodes)
    }

    /// Notes four images: with and without the unsynced names, and the unsynced bytes.
    func cut() throws(DiskError) {
        for (files, inodes) in [(durableNames, durableInodes), try present()] {
            var (whole, synced) = (Image(), Image())
            for (name, file) in files {
                whole[name] = try file.read(at: 0, count: Int(file.size()))
                synced[name] = inodes[name].flatMap { durableBytes[$0] } ?? whole[name]
            }
            for image in [whole, synced] where !images.suffix(4).contains(image) {
                images.append(image)
            }
        }
    }

    func takeImages() throws -> [Image] {
        try cut()
        return exchange(&images, with: [])
    }

    private final class File: DiskFile, @unchecked Sendable {  // the tests use one thread
        let base: any DiskFile
        let inode: UInt64
        unowned let disk: PowerCutDisk
        var path: String { base.path }

        init(_ base: any DiskFile, inode: UInt64, on disk: PowerCutDisk) {
            (self.base, self.inode, self.disk) = (base, inode, disk)
        }

        func noteDurable() throws(DiskError) {
            disk.durableBytes[inode] = try base.read(at: 0, count: Int(base.size()))
        }

        func write(_ bytes: RawSpan, at offset: Int64) throws(DiskError) {
            try disk.cut()
            try base.write(bytes, at: offset)
        }

        func truncate(to size: Int64) throws(DiskError) {
            try disk.cut()
            try base.truncate(to: size)
        }

        func sync() throws(DiskError) {
            try disk.cut()
            try noteDurable()
        }

        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
            try base.read(at: offset, count: count)
        }
        func size() throws(DiskError) -> Int64 { try base.size() }
        func close() {}
    }

    func open(_ path: String, _ mode: OpenMode, permissions: UInt16) throws(DiskError)
        -> any DiskFile
    {
        if mode == .read { return try base.open(path, mode) }
        try cut()
        let real = try base.open(path, mode, permissions: permissions)
        opened.append(real)
        let file = File(real, inode: try base.status(path)?.inode ?? 0, on: self)
        if durableBytes[file.inode] == nil { try file.noteDurable() }
        return file
    }

    func rename(_ from: String, to: String) throws(DiskError) {
        try cut()
        try base.rename(from, to: to)
    }

    func remove(_ path: String) throws(DiskError) {
        try cut()
        try base.remove(path)
    }

    func syncDirectory(_ path: String) throws(DiskError) {
        try cut()
        try noteNames()
    }

    func freeSpace(_ path: String) -> Int64 { freeBytes }
    func createDirectory(_ path: String) throws(DiskError) { try base.createDirectory(path) }
    func list(_ directory: String) throws(DiskError) -> [String] { try base.list(directory) }
    func status(_ path: String) throws(DiskError) -> FileStatus? { try base.status(path) }
    func link(_ path: String, to target: String) throws(DiskError) {
        try base.link(path, to: target)
    }
    func target(of path: String) throws(DiskError) -> String? { try base.target(of: path) }
    func lock(_ path: String) throws(DiskError) -> any DiskLock { try base.lock(path) }
    func lockToRead(_ path: String) throws(DiskError) -> any DiskLock { try base.lockToRead(path) }
    func track(_ path: String) throws(DiskError) -> any TrackedFile { try base.track(path) }
}
