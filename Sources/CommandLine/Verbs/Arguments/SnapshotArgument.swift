import ClusterAPI
import DiskIO
import Libc

/// Tells a snapshot file or a data directory from a cluster's name or a point in time.
package enum SnapshotArgument {
    /// The absolute path that an argument names; nil if it may be a name or a point.
    ///
    /// No name has a dot or a slash, except `KIND/NAME`. No point has a slash, but a duration may
    /// have a dot.
    package static func path(in word: String) -> String? {
        let parts = word.split(separator: "/", omittingEmptySubsequences: false)
        if parts.count == 2, ResourceKind(String(parts[0])) != nil { return nil }
        let isPath =
            parts.count > 1 || word.contains(".") && (word.hasSuffix(".db") || exists(word))
        return isPath ? absolutePath(word) : nil
    }

    /// Like `path`, where the argument can be nothing else.
    package static func onlyPath(in word: String) -> String? {
        path(in: word) ?? (exists(word) ? absolutePath(word) : nil)
    }

    private static func exists(_ word: String) -> Bool {
        (try? FileDisk().status(absolutePath(word))) != nil
    }

    /// A point in time in its canonical form, or an absolute path.
    static func pointOrPath(_ word: String, on kind: BackendKind) throws -> String {
        guard let path = path(in: word) else {
            do {
                return try pointArgument(word)
            } catch {
                throw CommandFailure(.usage, "invalid point in time \(word): \(error)")
            }
        }
        try requireLocal(kind)
        return path
    }

    /// The file that stands in place of a cluster and a point in time.
    ///
    /// - Parameter missing: The argument that is lacking if the first is a cluster's name.
    static func file(_ first: String, on kind: BackendKind, orMissing missing: String) throws
        -> String
    {
        guard let path = onlyPath(in: first) else {
            let hint = kind == .local ? ", and \(first) is no file" : ""
            throw CommandFailure(.usage, "<\(missing)> is missing\(hint)", remedy: "see --help")
        }
        try requireLocal(kind)
        return path
    }

    private static func requireLocal(_ kind: BackendKind) throws {
        if kind != .local { throw onlyLocal }
    }

    package static var onlyLocal: CommandFailure {
        let remedy = "run this command with the program etcd-operator"
        return CommandFailure(.usage, "the plugin reads no snapshot files", remedy: remedy)
    }
}
