/// Converts between object names and the keys of a bucket or container.
struct KeyPrefix {
    /// The prefix without leading or trailing slashes; may be empty.
    private let path: String

    init(_ prefix: String?) {
        path = (prefix ?? "").split(separator: "/").joined(separator: "/")
    }

    func appended(to root: String) -> String { path.isEmpty ? root : "\(root)/\(path)" }

    func key(_ name: String) -> String { path.isEmpty ? name : "\(path)/\(name)" }

    /// Nil for a key outside the prefix.
    func name(ofKey key: String) -> String? {
        let start = self.key("")
        return key.hasPrefix(start) ? String(key.dropFirst(start.count)) : nil
    }
}
