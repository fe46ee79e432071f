import Libc

/// Changes when a file is rewritten or replaced, also behind a symbolic link.
struct FileStamp: Equatable, Sendable {
    /// Empty if the file cannot be inspected.
    private let fields: [Int]

    init(_ path: String) {
        var info = stat()
        guard unsafe stat(path, &info) == 0 else {
            fields = []
            return
        }
        let device = Int(truncatingIfNeeded: info.st_dev)
        let inode = Int(truncatingIfNeeded: info.st_ino)
        fields = [device, inode, Int(info.st_size), info.st_ctim.tv_sec, info.st_ctim.tv_nsec]
    }
}

extension PEMSource {
    private static let maximumSize = 64 << 20

    /// `role` names the content in errors.
    func bytes(of role: String) throws(TLSError) -> [UInt8] {
        switch self {
        case .text(let text): return Array(text.utf8)
        case .file(let path): return try Self.contents(path, prefix: failurePrefix(role))
        }
    }

    func failurePrefix(_ role: String) -> String { "cannot load the \(role) \(self): " }

    private static func contents(_ path: String, prefix: String) throws(TLSError) -> [UInt8] {
        // Opening a FIFO would otherwise block the event loop.
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { throw systemError(errno, prefix: prefix) }
        defer { _ = close(file) }
        var info = stat()
        guard unsafe fstat(file, &info) == 0 else { throw systemError(errno, prefix: prefix) }
        guard info.st_mode & S_IFMT == S_IFREG else {
            throw TLSError(prefix + "it is not a regular file")
        }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16_384)
        while bytes.count <= maximumSize {
            let count = unsafe read(file, &chunk, chunk.count)
            if count == 0 { return bytes }
            if count > 0 {
                bytes += chunk[..<count]
            } else if errno != EINTR {
                throw systemError(errno, prefix: prefix)
            }
        }
        throw TLSError(prefix + "it is larger than 64 MiB")
    }
}

private func systemError(_ number: Int32, prefix: String) -> TLSError {
    TLSError(prefix + systemMessage(number))
}
