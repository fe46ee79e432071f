/// Decides which files of a directory are read as specs.
extension SpecFile {
    /// The names that `isSpec` accepts, for messages.
    package static let patterns = "*.yaml, *.yml or *.json"

    /// True for the names that are read in a directory. The ending may be in any case.
    package static func isSpec(_ name: String) -> Bool {
        !name.hasPrefix(".") && hasSpecEnding(name)
    }

    /// True for `*.yaml` and `*.yml` in lower case. Such a file must be a valid manifest, whereas
    /// one with another ending, such as `package.json`, may belong to something else.
    package static func isPrimary(_ path: String) -> Bool {
        path.hasSuffix(".yaml") || path.hasSuffix(".yml")
    }

    package static func skipNote(_ path: String, because reason: String) -> String {
        "\(path): note: skipped: \(reason)"
    }

    /// Notes on the entries of a directory that are not read. Hidden entries such as `.git` get
    /// one only if they are named like a spec.
    package static func skipNotes(for names: [String], in directory: String) -> [String] {
        let unread = names.filter { $0.hasPrefix(".") == hasSpecEnding($0) }.sorted()
        let prefix = directory.hasSuffix("/") ? directory : directory + "/"
        let reason = "only \(patterns) files are read, and no hidden files or subdirectories"
        var notes = unread.prefix(20).map { skipNote(prefix + $0, because: reason) }
        if unread.count > notes.count {
            notes.append("\(directory): note: skipped more entries: \(reason)")
        }
        return notes
    }

    private static func hasSpecEnding(_ name: String) -> Bool {
        let lowered = name.lowercased()
        return isPrimary(lowered) || lowered.hasSuffix(".json")
    }
}
