import CLinux
package import Controller
import DiskIO
import Libc
import Synchronization

/// Lets root run commands on another user's state and stores.
///
/// Files that root wrote there would lock that user out, and that user decides what root would read
/// and execute there. So the process acts as that user, with that user's groups, and the programs
/// that it starts cannot regain root. Root's rights return only for root's own files, one thread
/// and one call at a time.
package enum Sudo {
    private struct Caller {
        let group: gid_t
        let groups: [gid_t]
        let variables: [String: String?]
    }

    /// Set while the process acts as another user.
    private static let caller = Mutex<Caller?>(nil)
    private static let visited = Mutex<Set<String>>([])
    private static let namedFiles = Mutex<Set<String>>([])

    package static var isActive: Bool { caller.withLock { $0 != nil } }

    /// Does nothing unless this process runs as root, and another user owns `entry`. It also stays
    /// root for a directory that its owner cannot reach, such as a copy in root's home.
    ///
    /// - Returns: A path by which the process now reaches `directory`.
    package static func actAsOwner(of entry: String, in directory: String) throws(OperatorError)
        -> String
    {
        guard geteuid() == 0 || isActive, !isInWorkPod,
            let resolved = asRoot({ realPath(directory) })
        else { return directory }
        if !isActive, let file = ownership(of: "\(resolved)/\(entry)"), file.st_uid != 0,
            visited.withLock({ $0.insert(resolved).inserted })
        {
            try act(as: FileOwner(file), for: directory)
            let closed = ancestry(of: resolved).first { unsafe access($0, X_OK) != 0 }
            if let closed, owner(of: closed) != file.st_uid { try end() }
        }
        return isActive ? resolved : directory
    }

    private static func act(as owner: FileOwner, for directory: String) throws(OperatorError) {
        var groups = [gid_t](repeating: 0, count: Int(max(getgroups(0, nil), 0)))
        if !groups.isEmpty { _ = unsafe getgroups(Int32(groups.count), &groups) }
        let variables = ["HOME": environment("HOME"), "TMPDIR": environment("TMPDIR")]
        let root = Caller(group: getgid(), groups: groups, variables: variables)
        let result = unsafe clinux_act_as(owner.user, owner.group, owner.groups, owner.groups.count)
        guard result == 0 else {
            throw OperatorError(
                .refused,
                "cannot act as its owner, user \(owner.user): \(systemMessage(-result))",
                at: directory,
                remedy: "run the command as that user"
            )
        }
        caller.withLock { $0 = root }
        setVariable("HOME", to: owner.home)
        if let folder = environment("TMPDIR"), unsafe access(folder, W_OK | X_OK) != 0 {
            setVariable("TMPDIR", to: nil)
        }
    }

    /// Makes the process root's again, so that it can execute root's program.
    package static func end() throws(OperatorError) {
        guard let root = caller.withLock({ $0.take() }) else { return }
        let result = unsafe clinux_act_as(0, root.group, root.groups, root.groups.count)
        guard result == 0 else {
            throw OperatorError(.process, "cannot return to root: \(systemMessage(-result))")
        }
        for (name, value) in root.variables { setVariable(name, to: value) }
    }

    /// Accesses files with root's rights. `body` must stay on this thread, start no program, and
    /// use no path that the other user can choose.
    package static func asRoot<Result, Failure>(
        _ body: () throws(Failure) -> Result
    ) throws(Failure) -> Result {
        guard isActive else { return try body() }
        let previous = clinux_access_files_as(clinux_file_user(user: 0, group: 0))
        defer { _ = clinux_access_files_as(previous) }
        return try body()
    }

    /// Notes a file that root has chosen, on the command line or in a file that it named there.
    package static func noteNamed(_ path: String) {
        let spellings = asRoot { [path, realPath(path), entryPath(path)] }
        namedFiles.withLock { $0.formUnion(spellings.compactMap(\.self)) }
    }

    /// Accesses a file with root's rights only if root has named it.
    package static func accessing<Result, Failure>(
        _ path: String,
        _ body: () throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try isNamed(path) ? asRoot(body) : body()
    }

    /// Creates, replaces or removes a spec file. The other user controls the records that name such
    /// files, so root's rights apply only if root named the file too, or alone controls its
    /// directory.
    ///
    /// - Parameter body: Gets the path with the symbolic links of its directory resolved.
    package static func editing(
        _ path: String,
        _ body: (String) throws(OperatorError) -> Void
    ) throws(OperatorError) {
        guard isActive else { return try body(path) }
        let entry = accessing(path) { entryPath(path) }
        if let entry, isNamed(entry) || isRootsDirectory(entry.parent) {
            return try asRoot { () throws(OperatorError) in try body(entry) }
        }
        do throws(OperatorError) {
            try body(path)
        } catch  where error.code == .state {
            throw OperatorError(
                .refused,
                "\(error.what); root edits a spec only in a directory that belongs to root alone",
                at: path,
                remedy: "name the file with --filename, or edit it by hand"
            )
        }
    }

    private static func isNamed(_ path: String) -> Bool {
        namedFiles.withLock { $0.contains(path) }
    }

    /// Resolves all symbolic links but the last component.
    private static func entryPath(_ path: String) -> String? {
        let whole = absolutePath(path)
        return realPath(whole.parent).map { absolutePath("\($0)/\(whole.lastComponent)") }
    }

    /// Root owns the directory, and the other user can neither write to it nor replace it.
    private static func isRootsDirectory(_ directory: String) -> Bool {
        var info = stat()
        var canWrite = false
        for folder in ancestry(of: directory) {
            let isSticky = info.st_mode & S_ISVTX != 0
            guard !canWrite || isSticky, unsafe lstat(folder, &info) == 0,
                info.st_mode & S_IFMT == S_IFDIR, info.st_uid != getuid()
            else { return false }
            canWrite = unsafe access(folder, W_OK) == 0
        }
        return info.st_uid == 0 && !canWrite
    }

    /// `/`, `/a` and `/a/b` for `/a/b`.
    private static func ancestry(of path: String) -> [String] {
        path == "/" ? [path] : ancestry(of: path.parent) + [path]
    }

    /// A symbolic link that another user made counts as that user's, wherever it leads.
    private static func ownership(of path: String) -> stat? {
        var info = stat()
        guard unsafe lstat(path, &info) == 0 else { return nil }
        if info.st_uid != 0 { return info }
        return unsafe stat(path, &info) == 0 ? info : nil
    }

    private static func setVariable(_ name: String, to value: String?) {
        if let value { unsafe setenv(name, value, 1) } else { unsafe unsetenv(name) }
    }
}

/// A file's owner, as the user database describes it.
private struct FileOwner {
    let user: uid_t
    private(set) var group: gid_t
    private(set) var groups: [gid_t] = []
    private(set) var home = "/"

    /// A user without an entry has only the file's group.
    init(_ file: stat) {
        (user, group) = (file.st_uid, file.st_gid)
        guard let entry = unsafe getpwuid(user)?.pointee else { return }
        group = unsafe entry.pw_gid
        home = unsafe String(cString: entry.pw_dir)
        let name = unsafe String(cString: entry.pw_name)
        var count: Int32 = 16
        repeat {
            groups = [gid_t](repeating: 0, count: Int(count))
        } while unsafe getgrouplist(name, group, &groups, &count) < 0
        groups = Array(groups.prefix(Int(count)))
    }
}
