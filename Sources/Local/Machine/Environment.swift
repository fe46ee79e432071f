import CLinux
package import ClusterAPI
import DiskIO
import Glibc

/// An environment variable; nil when it is unset or empty.
package func environment(_ name: String) -> String? {
    guard let value = unsafe getenv(name) else { return nil }
    let text = unsafe String(cString: value)
    return text.isEmpty ? nil : text
}

/// What a member gets of the operator's environment. Nothing else, since an `ETCD_...` variable
/// would change a member behind the spec's back.
package func memberEnvironment() -> [String] {
    ["HOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "PATH", "TMPDIR", "TZ"].compactMap { name in
        environment(name).map { "\(name)=\($0)" }
    }
}

/// All of the operator's environment, for programs that are the operator's own.
package func wholeEnvironment() -> [String] {
    var found: [String] = []
    var next = unsafe environ
    while let entry = unsafe next.pointee {
        found.append(unsafe String(cString: entry))
        unsafe next += 1
    }
    return found
}

/// The path with every symbolic link followed; nil when nothing is there.
package func realPath(_ path: String) -> String? {
    guard let resolved = unsafe realpath(path, nil) else { return nil }
    defer { unsafe free(resolved) }
    return unsafe String(cString: resolved)
}

/// What a symbolic link says, which for those in `/proc` need not be a path; nil when there is none
/// or it may not be read.
package func linkTarget(_ path: String) -> String? {
    var buffer = [CChar](repeating: 0, count: 4096)
    let count = unsafe readlink(path, &buffer, buffer.count)
    guard count > 0 else { return nil }
    return String(decoding: buffer[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
}

/// The path from which a process was started, even when another file is there by now, as after an
/// upgrade; nil when there is no such process or it may not be looked at.
///
/// - Parameter process: Its id, or `self`.
package func programPath(of process: String) -> String? {
    linkTarget("/proc/\(process)/exe").map { text in
        text.hasSuffix(" (deleted)") ? String(text.dropLast(" (deleted)".count)) : text
    }
}

/// The embedded member's program: the one that was named, else `etcd-member` beside this program.
func memberProgramPath(_ named: String?) -> String {
    named.map(absolutePath)
        ?? (programPath(of: "self") ?? "/proc/self/exe").parent + "/etcd-member"
}

/// There is a process of this id, whoever's it is, that has not ended.
package func processExists(_ process: Int32) -> Bool {
    guard let line = ProcFile.text("/proc/\(process)/stat") else { return false }
    // After the name, which may contain anything. One that nobody has taken leave of is a Z.
    let state = line.lastIndex(of: ")").flatMap { line[$0...].dropFirst(2).first }
    return state != "Z" && state != "X"
}

/// Lets this process and its members have as many files and connections as the system allows: each
/// member takes two of the operator's.
package func raiseFileLimit() {
    // Where it is forbidden the lower limit has to do.
    _ = clinux_raise_descriptors()
}

/// Mode 0600. The folder is already the owner's alone; this is for whoever opens it up.
package func restrictToOwner(_ path: String) {
    _ = unsafe chmod(path, 0o600)
}

/// The path from the root, without following links, so with `..` as it is.
package func absolutePath(_ path: String) -> String {
    var whole = path
    if !path.hasPrefix("/"), let current = unsafe getcwd(nil, 0) {
        defer { unsafe free(current) }
        whole = unsafe "\(String(cString: current))/\(path)"
    }
    return "/" + whole.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
}

/// The system's words for an error number.
package func systemMessage(_ number: Int32) -> String {
    guard let text = unsafe strerror(number) else { return "error \(number)" }
    return unsafe String(cString: text)
}

extension Timestamp {
    /// As a part of a file's name, in the order of time.
    package var fileName: String { description.filter { $0 != ":" } }

    /// What `fileName` has made.
    init?(fileName: some StringProtocol) {
        // 2026-11-22T100000Z
        var text = String(fileName)
        guard text.utf8.count > 15, text.utf8.allSatisfy({ $0 < 0x80 }) else { return nil }
        for place in [15, 13] {
            text.insert(":", at: text.index(text.startIndex, offsetBy: place))
        }
        self.init(text)
    }
}

/// Who may do what with a file, as `chmod` takes it; nil when that cannot be told.
func permissions(of path: String) -> UInt32? {
    var info = stat()
    return unsafe stat(path, &info) == 0 ? info.st_mode & 0o7777 : nil
}
