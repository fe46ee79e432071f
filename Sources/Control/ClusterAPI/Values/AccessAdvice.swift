/// Explains a permission error on a file: who owns it, and what mends that.
package struct AccessAdvice {
    private static let useSudo = "run the command with `sudo`"
    private static let mendAccess = "to give the operator access, run"
    private static let grantAccess = RuntimeKind.machine.grantAccess

    private let user: UInt32
    private let passwd: String
    private let owner: (String) -> UInt32?
    private let isLink: (String) -> Bool

    /// - Parameters:
    ///   - user: The UID that got the error.
    ///   - passwd: The content of `/etc/passwd`.
    ///   - owner: The owner of a path; nil if it is missing or out of this user's reach.
    package init(
        user: UInt32,
        passwd: [UInt8],
        owner: @escaping (String) -> UInt32?,
        isLink: @escaping (String) -> Bool
    ) {
        self.user = user
        self.passwd = String(decoding: passwd, as: UTF8.self)
        self.owner = owner
        self.isLink = isLink
    }

    /// For a file that may be in a state directory.
    ///
    /// - Parameter known: The state directory; nil to recognize it by its subdirectories.
    package func remedy(for path: String, inState known: String?) -> String {
        let found = Self.ancestry(of: path).first { directory in
            ["clusters", "bin", "trash"].allSatisfy { owner("\(directory)/\($0)") != nil }
        }
        guard let root = known ?? found, let outer = owner(root), user != 0 else {
            return grant(path)
        }
        // The operator may work in a directory that another user has made for it.
        let inner = owner(root + "/clusters") ?? 0
        let keeper = inner == 0 ? outer : inner
        guard keeper == user else {
            return "state directory \(root) belongs to user \(name(of: keeper)); \(Self.useSudo)"
        }
        return reclaim(root, for: path)
    }

    /// For a file of a directory store.
    package func remedy(for path: String, inStore store: String) -> String {
        let root = Self.ancestry(of: store).last ?? "/"
        guard user != 0, let (file, holder) = obstacle(to: path) else { return grant(path) }
        let keeper = owner(root)
        if keeper == user { return reclaim(root, for: path) }
        let fact = "\(file) belongs to user \(name(of: holder))"
        // The store is another operator's, and must stay so.
        if holder != 0 || keeper ?? 0 != 0 {
            return "\(fact); \(Self.useSudo), or \(Self.grantAccess)"
        }
        let below = Self.ancestry(of: path).filter { $0.count > root.count }
        let isOpen = owner(file + "/.") != nil
        // A store that root has created is closed. An open directory may be shared, as
        // /var/backups is, so only the operator's own part of it changes hands.
        if file == root, !isOpen, Self.ancestry(of: root).count > 1 {
            return reclaim(root, for: path)
        }
        if file.count > root.count, let top = below.first {
            return owner(top) == 0 || owner(top) == user ? reclaim(top, for: path) : grant(path)
        }
        guard isOpen, let missing = keeper == nil ? root : below.first else { return grant(path) }
        let command = "sudo install -d -m 700 -o \(name(of: user).shellQuoted)"
        return "\(fact); \(Self.mendAccess) `\(command) \(missing.shellQuoted)`"
    }

    /// Returns all of `root` to the user, if another user's file is in the way.
    private func reclaim(_ root: String, for path: String) -> String {
        guard let (file, holder) = obstacle(to: path), file.count >= root.count else {
            return grant(path)
        }
        // chown follows only a link that it is given with a final slash.
        let link = Self.ancestry(of: file).last { $0.count >= root.count && isLink($0) }
        let tree = link.map { $0 + "/" } ?? root
        // The colon selects the login group, which an unlisted user lacks.
        let target = listedName(of: user).map { $0 + ":" } ?? "\(user)"
        return "\(file) belongs to user \(name(of: holder)); \(Self.mendAccess) "
            + "`sudo chown -R \(target.shellQuoted) \(tree.shellQuoted)`"
    }

    private func grant(_ path: String) -> String {
        guard let (file, holder) = obstacle(to: path) else { return Self.grantAccess }
        return "\(file) belongs to user \(name(of: holder)), and this process runs as "
            + "\(name(of: user)); \(Self.grantAccess)"
    }

    /// The last part of a path that can be reached, if it is another user's. A file's directory
    /// counts too, since renaming or removing the file changes it.
    private func obstacle(to path: String) -> (file: String, owner: UInt32)? {
        let all = Self.ancestry(of: path)
        let reached = all.filter { owner($0) != nil }
        guard let last = reached.last else { return nil }
        let isFile = last == all.last && owner(last + "/.") == nil
        for file in reached.suffix(isFile ? 2 : 1).reversed() {
            if let holder = owner(file), holder != user { return (file, holder) }
        }
        return nil
    }

    private func name(of id: UInt32) -> String { listedName(of: id) ?? "\(id)" }

    private func listedName(of id: UInt32) -> String? {
        for line in passwd.split(separator: "\n") {
            let fields = line.split(separator: ":", omittingEmptySubsequences: false)
            if fields.count > 2, UInt32(fields[2]) == id { return String(fields[0]) }
        }
        return nil
    }

    /// `/a` and `/a/b` for `/a/b`.
    private static func ancestry(of path: String) -> [String] {
        var paths: [String] = []
        for part in path.split(separator: "/") { paths.append("\(paths.last ?? "")/\(part)") }
        return paths
    }
}
