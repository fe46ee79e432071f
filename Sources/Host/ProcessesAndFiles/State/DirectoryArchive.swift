package import DiskIO

/// The files of a directory, read as one file without a copy. A standby's data travels like this.
///
/// The files follow each other. Then comes a line for each, with its size and name, then the length
/// of those lines in ten digits, and then `mark`.
package final class DirectoryArchive: DiskFile {
    package let path: String
    private let disk: any Disk
    private let files: [(name: String, size: Int64)]
    private let index: [UInt8]

    private static let mark = Array("\netcd-operator archive 1\n".utf8)
    private static let digits = 10

    /// Opens a file, or a directory's archive. Lock files describe running processes, and stay out.
    package static func open(_ path: String, on disk: any Disk) throws(DiskError) -> any DiskFile {
        guard try disk.status(path)?.isDirectory == true else { return try disk.open(path, .read) }
        return try DirectoryArchive(path, on: disk)
    }

    private init(_ path: String, on disk: any Disk) throws(DiskError) {
        var files: [(name: String, size: Int64)] = []
        for name in try disk.list(path) where name != "lock.mdb" && !name.hasSuffix("-lock") {
            if let size = try disk.status("\(path)/\(name)")?.size { files.append((name, size)) }
        }
        let lines = Array(files.map { "\($0.size) \($0.name)\n" }.joined().utf8)
        let length = String(repeating: "0", count: Self.digits) + "\(lines.count)"
        index = lines + Array(length.utf8.suffix(Self.digits)) + Self.mark
        (self.path, self.disk, self.files) = (path, disk, files)
    }

    package func size() -> Int64 { files.reduce(Int64(index.count)) { $0 + $1.size } }

    package func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        var (bytes, skipped) = ([UInt8](), offset)
        for (name, size) in files where bytes.count < count {
            defer { skipped = max(0, skipped - size) }
            guard skipped < size else { continue }
            let file = try disk.open("\(path)/\(name)", .read)
            defer { file.close() }
            let wanted = min(count - bytes.count, Int(size - skipped))
            let piece = try file.read(at: skipped, count: wanted)
            guard piece.count == wanted else {
                throw DiskError(.other, "read", file.path, reason: "it has changed meanwhile")
            }
            bytes += piece
        }
        return bytes + index.dropFirst(Int(skipped)).prefix(count - bytes.count)
    }

    package func write(_ bytes: RawSpan, at offset: Int64) throws(DiskError) { throw readOnly }
    package func truncate(to size: Int64) throws(DiskError) { throw readOnly }
    package func sync() throws(DiskError) { throw readOnly }
    package func close() {}

    private var readOnly: DiskError {
        DiskError(.permissionDenied, "write", path, reason: "an archive is only read")
    }

    /// Durably turns an archive into a new directory. It is cut from its end on the way, so that
    /// this needs little room. Any other file becomes `data.mdb`, which is all that 0.6.0 sends.
    package static func unpack(_ archive: String, to directory: String, on disk: any Disk)
        throws(DiskError)
    {
        let source = try disk.open(archive, .write)
        defer { source.close() }
        let single = [(name: "data.mdb", size: try source.size())]
        let files = try list(source) ?? single
        try disk.createDirectory(directory)
        var end = files.reduce(0) { $0 + $1.size }
        for (name, size) in files.dropFirst().reversed() {
            let target = try disk.open("\(directory)/\(name)", .create)
            defer { target.close() }
            end -= size
            for offset in stride(from: 0, to: size, by: 16 << 20).reversed() {
                let count = Int(min(size - offset, 16 << 20))
                try target.write(source.read(at: end + offset, count: count), at: offset)
                try source.truncate(to: end + offset)
            }
            try target.sync()
        }
        try source.truncate(to: end)
        try source.sync()
        try disk.rename(archive, to: "\(directory)/\(files[0].name)")
        try disk.syncDirectory(directory)
    }

    /// Nil if the file is no archive.
    private static func list(_ file: any DiskFile) throws(DiskError) -> [(
        name: String, size: Int64
    )]? {
        let end = try file.size() - Int64(digits + mark.count)
        guard end >= 0, case let tail = try file.read(at: end, count: digits + mark.count),
            tail.suffix(mark.count) == mark[...]
        else { return nil }
        let invalid = DiskError(.other, "unpack", file.path, reason: "its list of files is invalid")
        guard let length = Int64(String(decoding: tail.prefix(digits), as: UTF8.self)),
            length > 0, length <= end
        else { throw invalid }
        let text = String(
            decoding: try file.read(at: end - length, count: Int(length)),
            as: UTF8.self
        )
        var files: [(name: String, size: Int64)] = []
        for words in text.split(separator: "\n").map({ $0.split(separator: " ", maxSplits: 1) }) {
            guard words.count == 2, let size = Int64(words[0]), (0...end).contains(size),
                !words[1].contains("/")
            else { throw invalid }
            files.append((String(words[1]), size))
        }
        guard !files.isEmpty, files.reduce(length, { $0 + $1.size }) == end else { throw invalid }
        return files
    }
}
