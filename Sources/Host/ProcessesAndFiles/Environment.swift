import CLinux
package import ClusterAPI
import DiskIO
import Libc

/// The subset of the operator's environment that members inherit. Everything else is dropped,
/// because an `ETCD_...` variable would configure a member differently from its spec.
package func memberEnvironment() -> [String] {
    let names = [
        "AUTO_CLIENT_THREADS", "HOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "PATH", "TMPDIR", "TZ",
    ]
    return names.compactMap { name in
        environment(name).map { "\(name)=\($0)" }
    }
}

/// The operator's full environment, for its own helper processes.
package func wholeEnvironment() -> [String] {
    var found: [String] = []
    var next = unsafe environ
    while let entry = unsafe next.pointee {
        found.append(unsafe String(cString: entry))
        unsafe next += 1
    }
    return found
}

/// A work Pod's files may belong to an earlier Pod's user. The kubelet then shares them.
var isInWorkPod: Bool { environment("WRITER_PLACE") != nil }

/// The path with all symlinks resolved; nil if it does not exist.
package func realPath(_ path: String) -> String? {
    guard let resolved = unsafe realpath(path, nil) else { return nil }
    defer { unsafe free(resolved) }
    return unsafe String(cString: resolved)
}

/// The target of a symlink, which in `/proc` need not be a path; nil if the link is missing or
/// unreadable.
package func linkTarget(_ path: String) -> String? {
    var buffer = [CChar](repeating: 0, count: 4096)
    let count = unsafe readlink(path, &buffer, buffer.count)
    guard count > 0 else { return nil }
    return String(decoding: buffer[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
}

/// The path of the binary that a process was started from, even if an upgrade has since replaced
/// the file; nil if the process does not exist or cannot be inspected.
///
/// - Parameter process: A pid, or `self`.
package func programPath(of process: String) -> String? {
    linkTarget("/proc/\(process)/exe").map { text in
        text.hasSuffix(" (deleted)") ? String(text.dropLast(" (deleted)".count)) : text
    }
}

/// The embedded member's binary: `named` if given, otherwise `etcd-member` next to this executable.
func memberProgramPath(_ named: String?) -> String {
    named.map(absolutePath)
        ?? (programPath(of: "self") ?? "/proc/self/exe").parent + "/etcd-member"
}

/// Whether a process with this pid, owned by any user, exists and has not exited.
package func processExists(_ process: Int32) -> Bool {
    guard let line = ProcFile.text("/proc/\(process)/stat") else { return false }
    // The state follows the name, which may contain any character. Z is a zombie, X is dead.
    let state = line.lastIndex(of: ")").flatMap { line[$0...].dropFirst(2).first }
    return state != "Z" && state != "X"
}

/// Raises the file descriptor limit of this process and its members to the hard limit. Each member
/// takes two of the operator's descriptors.
package func raiseFileLimit() {
    // If that is not permitted, continue with the lower limit.
    _ = clinux_raise_descriptors()
}

/// Sets mode 0600. The directory is already private; this protects the file if a user loosens the
/// directory's permissions.
package func restrictToOwner(_ path: String) {
    _ = unsafe chmod(path, 0o600)
}

extension Timestamp {
    /// The timestamp in a form for file names, which sorts chronologically.
    package var fileName: String { description.filter { $0 != ":" } }

    /// Parses the format of `fileName`.
    init?(fileName: some StringProtocol) {
        // 2026-11-22T100000Z
        var text = String(fileName)
        guard text.utf8.count > 15, text.utf8.allSatisfy({ $0 < 0x80 }) else { return nil }
        for offset in [15, 13] {
            text.insert(":", at: text.index(text.startIndex, offsetBy: offset))
        }
        self.init(text)
    }
}

/// A file's permission bits, as `chmod` takes them; nil if `stat` fails.
func permissions(of path: String) -> UInt32? {
    var info = stat()
    return unsafe stat(path, &info) == 0 ? info.st_mode & 0o7777 : nil
}
