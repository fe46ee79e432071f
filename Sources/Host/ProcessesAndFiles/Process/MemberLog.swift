import Adapters
package import Controller
package import DiskIO
import Glibc

/// A member's standard output and error in a file of bounded size.
///
/// Each start rotates the file to `.1`, `.1` to `.2` and so on, so a file holds only one run. A
/// running member keeps the descriptor open, so an oversized file is copied to `.1` and truncated
/// instead. The member writes in append mode and continues at the new end. Output written in the
/// microseconds between the last read and the truncation is lost, which is acceptable for a log.
package struct MemberLog {
    package let path: String
    private let disk: any Disk
    private let maxBytes: Int64
    private let kept = 4
    private static let maxCopiedBytes: Int64 = 64 << 20

    /// - Parameter maxBytes: The size above which a running member's log is rotated.
    package init(path: String, disk: any Disk, maxBytes: Int64 = 16 << 20) {
        self.path = path
        self.disk = disk
        self.maxBytes = maxBytes
    }

    /// Rotates the logs of earlier runs and opens a new one. The caller closes the descriptor.
    package func start() throws(OperatorError) -> Int32 {
        try onDisk { () throws(DiskError) in
            try disk.createDirectory(path.parent)
            try shift()
            if try disk.status(path) != nil { try disk.rename(path, to: path + ".1") }
        }
        let flags = O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC
        let descriptor = unsafe Glibc.open(path, flags, mode_t(0o600))
        guard descriptor >= 0 else {
            throw OperatorError(state: DiskError(errno: errno, "open", path))
        }
        return descriptor
    }

    /// Copies and truncates a running member's log if it exceeds `maxBytes`.
    package func trim() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            guard let status = try disk.status(path), status.size > maxBytes else { return }
            try shift()
            let source = try disk.open(path, .write)
            defer { source.close() }
            do throws(DiskError) {
                try copy(source, to: path + ".1")
            } catch {
                guard error.kind == .noSpace else { throw error }
                // The disk is full, and freeing space matters more than keeping the log.
                if try disk.status(path + ".1") != nil { try disk.remove(path + ".1") }
            }
            try source.truncate(to: 0)
        }
    }

    /// If a tool such as logrotate has renamed or deleted a running member's log, moves what the
    /// member has written there to the log's path. No engine can reopen its standard error.
    package func reclaim(from processID: Int32, descriptor: Int32 = 2) throws(OperatorError) {
        guard disk is FileDisk || disk is TimeoutDisk else { return }
        let held = "/proc/\(processID)/fd/\(descriptor)"
        try onDisk { () throws(DiskError) in
            guard let open = try disk.status(held), open.size > 0 else { return }
            let named = try disk.status(path)
            guard named?.inode != open.inode || named?.device != open.device else { return }
            let source = try disk.open(held, .write)
            defer { source.close() }
            try copy(source, to: path)
            try source.truncate(to: 0)
        }
    }

    /// Appends to the file at `path`.
    private func copy(_ source: any DiskFile, to path: String) throws(DiskError) {
        let copy = try disk.open(path, .createOrOpen)
        defer { copy.close() }
        let end = try copy.size()
        // A member may have run for weeks without an operator, so copy only the end of its log.
        let start = max(0, try source.size() - MemberLog.maxCopiedBytes)
        var offset = start
        while true {
            let piece = try source.read(at: offset, count: 1 << 20)
            if piece.isEmpty { return }
            try copy.write(piece, at: end + offset - start)
            offset += Int64(piece.count)
        }
    }

    /// The end of the log; empty if it cannot be read. The default size covers the stack traces
    /// that a Go program prints after its last message.
    package func tail(bytes: Int = 64 << 10) -> String {
        guard let file = try? disk.open(path, .read) else { return "" }
        defer { file.close() }
        guard let size = try? file.size(),
            let end = try? file.read(at: max(0, size - Int64(bytes)), count: bytes)
        else { return "" }
        return String(decoding: end, as: UTF8.self)
    }

    /// Whether the run has logged that it closed its database, as either engine does at the level
    /// `info`. Unlike an exit status, every operator can read this.
    package var showsShutdown: Bool {
        let end = tail()
        return end.contains(#""msg":"stopped""#) || end.contains(#""msg":"closed etcd server""#)
    }

    /// Frees the name `.1` by renumbering the rotated logs and deleting the oldest.
    private func shift() throws(DiskError) {
        let oldest = "\(path).\(kept)"
        if try disk.status(oldest) != nil { try disk.remove(oldest) }
        for number in stride(from: kept - 1, through: 1, by: -1) {
            let name = "\(path).\(number)"
            if try disk.status(name) != nil { try disk.rename(name, to: "\(path).\(number + 1)") }
        }
    }
}
