import Cryptography
import DiskIO
import Encoding

/// The Swift libraries that `.ci/package` puts beside a binary, in `BINARY-runtime/HASH`. The
/// binary loads them relative to its own path, and they have no stable ABI, so a pinned binary
/// needs its own copy to start after the package is upgraded or moved (safety rule 35).
struct BundledRuntime {
    private let source: String
    private let disk: any Disk

    init(of binary: String, on disk: any Disk) {
        source = (realPath(binary) ?? binary) + "-runtime"
        self.disk = disk
    }

    /// Copies the libraries durably into the directory of a pinned binary. Does nothing for a
    /// binary that has none.
    func copy(into directory: String) throws(DiskError) {
        guard try disk.status(source)?.isDirectory == true else { return }
        for hash in try disk.list(source) {
            let destination = "\(directory)/\(source.lastComponent)/\(hash)"
            if try disk.status(destination) != nil { continue }
            let temporary = destination + ".tmp"
            try disk.removeAll(temporary)
            try disk.createDirectory(temporary)
            let libraries = "\(source)/\(hash)"
            guard try copyFiles(from: libraries, to: temporary).hasPrefix(hash) else {
                try disk.removeAll(temporary)
                let reason = "the libraries are corrupt or being upgraded"
                throw DiskError(.other, "copy", libraries, reason: reason)
            }
            try disk.rename(temporary, to: destination)
            try disk.syncDirectory(destination.parent)
        }
    }

    /// Returns the SHA-256 of the files' contents, concatenated in the order of their names.
    private func copyFiles(from: String, to: String) throws(DiskError) -> String {
        var hasher = SHA256()
        for name in try disk.list(from) {
            let original = try disk.open("\(from)/\(name)", .read)
            defer { original.close() }
            let duplicate = try disk.open("\(to)/\(name)", .create)
            defer { duplicate.close() }
            var offset: Int64 = 0
            while true {
                let piece = try original.read(at: offset, count: 1 << 20)
                if piece.isEmpty { break }
                hasher.update(data: piece)
                try duplicate.write(piece, at: offset)
                offset += Int64(piece.count)
            }
            try duplicate.sync()
        }
        try disk.syncDirectory(to)
        return hexadecimal(hasher.finalize())
    }
}
