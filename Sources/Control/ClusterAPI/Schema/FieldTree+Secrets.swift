/// Keeps a secret that was typed into a spec out of messages, which reach logs, events and the
/// status, and stay there after the spec is corrected.
extension FieldTree {
    /// A field whose path contains one of these words may hold or refer to a secret.
    private static let secretWords = [
        "password", "credentials", "secretkeyref", "keysecretref", "keyfile",
    ]
    private static let secretGroups: Set<String> = ["auth", "encryption", "env"]

    func mayBeSecret(at path: FieldPath) -> Bool {
        if case .string(let text) = value, text.contains("://"),
            text.contains(where: { $0 == "@" || $0 == "?" })
        {
            return true
        }
        if let name = path.names.last, Self.secretGroups.contains(name) { return true }
        return path.names.contains { name in
            Self.secretWords.contains { name.lowercased().contains($0) }
        }
    }

    /// `kindDescription`, without a value that may be a secret.
    func description(at path: FieldPath) -> String {
        guard mayBeSecret(at: path) else { return kindDescription }
        switch value {
        case .string: return "a string (not shown)"
        case .integer, .number: return "a number (not shown)"
        case .null, .bool, .list, .map: return kindDescription
        }
    }
}
