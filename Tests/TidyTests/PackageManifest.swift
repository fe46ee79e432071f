/// The targets that Package.swift declares, read from its text.
struct PackageManifest {
    /// Each target's dependencies within the package, test targets included.
    let dependencies: [String: Set<String>]

    init() throws {
        let text = try SourceFile(reading: "Package.swift").lines.joined(separator: "\n")
        let declaration =
            /(?:[tT]arget|Library|plugin)\(\s*name: "([^"]+)"(?:,\s*dependencies: \[([^\]]*)\])?/
        var found: [String: Set<String>] = [:]
        for match in text.matches(of: declaration) {
            let names = (match.2 ?? "").matches(of: /"([^"]+)"/).map { String($0.1) }
            found[String(match.1)] = Set(names)
        }
        dependencies = found
    }

    /// Everything that building `target` builds too.
    func closure(of target: String) -> Set<String> {
        var found: Set<String> = []
        var pending = Array(dependencies[target] ?? [])
        while let name = pending.popLast() {
            if found.insert(name).inserted { pending += dependencies[name] ?? [] }
        }
        return found
    }
}
