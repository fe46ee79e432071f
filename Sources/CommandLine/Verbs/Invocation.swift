import ArgumentParser
import ClusterAPI

/// Parses a command line, including the spellings that kubectl accepts and ArgumentParser does not:
/// options before the verb, and values joined to short options.
///
/// ArgumentParser's `allowingJoined` is not enough. It fails on `-lapp=web` and `-Aoyaml`, and
/// after any usage error it takes the `h` of `-nshop` for `-h`, prints the help and exits with 0.
struct Invocation {
    let root: any ParsableCommand.Type
    let kind: BackendKind

    private let shortFlags = "Awp"
    private let shortOptions = "nolf"
    private var longOptions: [String] {
        let common = ["--namespace", "--output", "--selector"]
        if kind == .local { return common + ["--state-dir", "--filename"] }
        return common + [
            "--context", "--kubeconfig", "--as", "--as-group", "--request-timeout", "--timeout",
            "--max-parallel", "--operator-image",
        ]
    }
    /// ArgumentParser handles these itself.
    private let builtIn = ["help", "-h", "--help", "--version", "--", "---completion"]
    /// Other tools' verbs, with the commands that they may mean.
    private static let synonyms: [String: [String]] = [
        "status": ["describe"], "health": ["describe"], "info": ["describe"], "show": ["describe"],
        "stop": ["down"], "start": ["up", "run"], "restart": ["rollout restart"],
        "list": ["get"], "ls": ["get"], "ps": ["get"],
        "rm": ["delete"], "remove": ["delete"], "destroy": ["delete"],
    ]

    func parse(_ words: [String]) throws -> any ParsableCommand {
        let (verbs, arguments) = try separateVerbs(words)
        let flags = verbs == ["logs"] ? shortFlags + "f" : shortFlags
        let options = arguments.prefix { $0 != "--" }
        var rewritten = verbs
        for word in options { rewritten += separateValue(word, flags: flags) }
        rewritten += arguments.dropFirst(options.count)
        // A line that is valid as typed keeps its meaning: `-nw shop` is `-n shop -w`.
        if rewritten != words, let command = try? root.parseAsRoot(words),
            type(of: command)._commandName != "help"
        {
            return command
        }
        return try root.parseAsRoot(rewritten)
    }

    /// The words that name the command, and all other words in their order.
    private func separateVerbs(
        _ words: [String]
    ) throws -> (verbs: [String], arguments: [String]) {
        var commands = root.configuration.subcommands
        var verbs: [String] = []
        var options: [String] = []
        var rest = words[...]
        while !commands.isEmpty, let word = rest.popFirst() {
            if builtIn.contains(word) {
                options.append(word)
                break
            }
            if word.hasPrefix("-") {
                options.append(word)
                if takesValue(word), let value = rest.popFirst() { options.append(value) }
            } else if let command = commands.first(where: { isNamed($0, word) }) {
                verbs.append(word)
                commands = command.configuration.subcommands
            } else if let last = options.last, last.hasPrefix("--"), !last.contains("=") {
                // The word may be the value of an unknown option, which the parser reports.
                return ([], words)
            } else {
                throw unknown(word, after: verbs, among: commands)
            }
        }
        return (verbs, options + Array(rest))
    }

    private func isNamed(_ command: any ParsableCommand.Type, _ word: String) -> Bool {
        command._commandName == word || command.configuration.aliases.contains(word)
    }

    /// Whether the next word is this option's value.
    private func takesValue(_ option: String) -> Bool {
        let letters = option.dropFirst().drop { shortFlags.contains($0) }
        if letters.count == 1, let letter = letters.first { return shortOptions.contains(letter) }
        return longOptions.contains(option)
    }

    /// Turns `-Aoyaml` into `-A -o=yaml`. Values never change: a separate one cannot start with a
    /// dash and a letter.
    private func separateValue(_ word: String, flags: String) -> [String] {
        guard word.hasPrefix("-") else { return [word] }
        let leading = word.dropFirst().prefix { flags.contains($0) }
        var rest = word.dropFirst(1 + leading.count)
        guard let letter = rest.popFirst(), shortOptions.contains(letter), !rest.isEmpty else {
            return [word]
        }
        let option = rest.hasPrefix("=") ? "-\(letter)\(rest)" : "-\(letter)=\(rest)"
        let separated: [String] = leading.map { "-\($0)" }
        return separated + [option]
    }

    private func unknown(
        _ word: String,
        after verbs: [String],
        among commands: [any ParsableCommand.Type]
    ) -> CommandFailure {
        let names = commands.filter { $0.configuration.shouldDisplay }.map { $0._commandName }
        let completed = names.first { word.count > 1 && $0.hasPrefix(word) }
        let parent = ([root._commandName] + verbs).joined(separator: " ")
        var remedy = "run `\(parent) --help` to list commands"
        if kind == .kubectl, verbs.isEmpty, word == "get" || Self.synonyms[word] == ["get"] {
            remedy = "use `kubectl get etcdclusters`, or etcdusers or etcdbackups"
        } else if let meant = Self.synonyms[word] {
            // A similar spelling would mislead: `stop` is no typo of `top`.
            let known = meant.filter { command in
                names.contains(String(command.prefix { $0 != " " }))
            }
            let quoted: [String] = known.map { "\"\($0)\"" }
            if !quoted.isEmpty { remedy = "did you mean \(quoted.joined(separator: " or "))?" }
        } else if let near = Suggestion.nearest(to: word, among: names) ?? completed {
            remedy = "did you mean \"\(near)\"?"
        }
        return CommandFailure(.usage, "unknown command \"\(word)\" for \(parent)", remedy: remedy)
    }
}
