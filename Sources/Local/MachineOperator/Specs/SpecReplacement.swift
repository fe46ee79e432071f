import Adapters
package import Controller
import DiskIO
import Libc
import ProcessesAndFiles

/// Atomically replaces the content of a user's file, keeping its mode and owner. A symbolic link is
/// followed rather than replaced.
package struct SpecReplacement {
    /// The file's path, with symbolic links resolved.
    private let target: String
    private let info: stat
    /// The file's content when it was read.
    package let text: [UInt8]

    package init(of path: String) throws(OperatorError) {
        self = try Sudo.accessing(path) { () throws(OperatorError) in try Self(reading: path) }
    }

    private init(reading path: String) throws(OperatorError) {
        guard let target = realPath(path) else {
            throw OperatorError(
                .notFound,
                "cannot open the spec file: \(systemMessage(errno))",
                at: path
            )
        }
        var info = stat()
        guard unsafe stat(target, &info) == 0 else {
            throw SpecReplacement.failure("stat the file", target)
        }
        guard info.st_mode & S_IFMT == S_IFREG else {
            throw OperatorError(.refused, "not a regular file", at: target)
        }
        guard info.st_nlink == 1 else {
            throw OperatorError(
                .refused,
                "cannot replace the file: it has a hard link, which would keep the old content",
                at: target,
                remedy: "edit the file manually"
            )
        }
        self.target = target
        self.info = info
        text = try SpecReplacement.read(target)
    }

    /// Durably writes the new content. Throws if the file has changed since it was read.
    package func write(_ bytes: [UInt8]) throws(OperatorError) {
        try Sudo.editing(target) { target throws(OperatorError) in try write(bytes, to: target) }
    }

    private func write(_ bytes: [UInt8], to target: String) throws(OperatorError) {
        // The leading dot keeps the operator from reading the temporary file as a spec.
        let name = "\(target.parent)/.\(target.lastComponent).XXXXXX"
        var template = Array(name.utf8CString)
        let descriptor = unsafe mkstemp(&template)
        guard descriptor >= 0 else {
            throw SpecReplacement.failure("create a temporary file in the same directory", target)
        }
        let temporary = String(
            decoding: template.dropLast().map(UInt8.init(bitPattern:)),
            as: UTF8.self
        )
        do throws(OperatorError) {
            defer { close(descriptor) }
            try fill(descriptor, bytes)
            guard try SpecReplacement.read(target) == text else {
                throw SpecReplacement.concurrentEdit(of: target)
            }
            guard unsafe rename(temporary, target) == 0 else {
                throw SpecReplacement.failure("replace the file", target)
            }
        } catch {
            _ = unsafe unlink(temporary)
            throw error
        }
        try onDisk { () throws(DiskError) in
            try FileDisk().syncDirectory(target.parent)
        }
    }

    /// Sets the owner before the mode, because `chown` clears some mode bits.
    private func fill(_ descriptor: Int32, _ bytes: [UInt8]) throws(OperatorError) {
        var own = stat()
        guard unsafe fstat(descriptor, &own) == 0 else {
            throw SpecReplacement.failure("stat the file", target)
        }
        if own.st_uid != info.st_uid || own.st_gid != info.st_gid {
            guard fchown(descriptor, info.st_uid, info.st_gid) == 0 else {
                throw SpecReplacement.failure("preserve the file's owner", target)
            }
        }
        guard fchmod(descriptor, info.st_mode & 0o7777) == 0 else {
            throw SpecReplacement.failure("preserve the file's mode", target)
        }
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Libc.write(descriptor, $0.baseAddress, $0.count)
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw SpecReplacement.failure("write", target) }
            rest = rest.dropFirst(count)
        }
        guard fsync(descriptor) == 0 else { throw SpecReplacement.failure("sync", target) }
    }

    private static func read(_ path: String) throws(OperatorError) -> [UInt8] {
        do throws(DiskError) {
            return try FileDisk().read(path, maxSize: 1 << 20)
        } catch {
            throw OperatorError(.state, "cannot read the file: \(error.reason)", at: path)
        }
    }

    static func concurrentEdit(of path: String) -> OperatorError {
        let what = "the file was modified during the edit"
        return OperatorError(.refused, what, at: path, remedy: "try again")
    }

    private static func failure(_ what: String, _ path: String) -> OperatorError {
        OperatorError(.state, "cannot \(what): \(systemMessage(errno))", at: path)
    }
}
