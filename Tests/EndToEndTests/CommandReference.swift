import Foundation

/// The generated parts of Commands.md. A command that both programs have is printed once, followed
/// by the differences in the plugin's help.
struct CommandReference {
    struct Help {
        /// The words after the program's name.
        let words: [String]
        let text: String
    }

    /// A paragraph, an example, or an entry in a list of arguments, options or subcommands.
    private struct Part {
        let text: String
        let isEntry: Bool

        /// The same for both programs, whose names make lines break differently.
        var content: String {
            text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
                .replacing(CommandReference.pluginName, with: CommandReference.localName)
        }

        /// An entry's name, an example's title, or the first words of another part.
        var label: String {
            let first = text.drop { $0 == " " }.prefix { $0 != "\n" }
            if isEntry, let name = first.prefixMatch(of: #/(-\w, )?\S+/#) { return String(name.0) }
            if first.hasPrefix("#") { return String(first) }
            let words = content.split(separator: " ")
            return words.count > 10 ? words.prefix(8).joined(separator: " ") + " ..." : content
        }
    }

    private static let localName = "etcd-operator"
    private static let pluginName = "kubectl etcd-operator"

    /// Each starts with the program's own help.
    let local: [Help]
    let plugin: [Help]

    var commands: [String] {
        let sections = local.map { help -> [String] in
            let section = Self.section(of: help, in: Self.localName)
            guard !help.words.isEmpty, let other = plugin.first(where: { $0.words == help.words })
            else { return section }
            let name = "`\(Self.pluginName) \(help.words.joined(separator: " "))`"
            let lines = differences(from: help, to: other)
            if lines.isEmpty { return section + ["", "\(name) is the same."] }
            return section + ["", "\(name) differs:", ""] + Self.block(lines, "diff")
        }
        return Array(sections.joined(separator: [""]))
    }

    var pluginOnly: [String] {
        let own = plugin.filter { help in
            help.words.isEmpty || !local.contains { $0.words == help.words }
        }
        let options = ["### Options of the plugin's commands", ""]
        var sections = own.map { Self.section(of: $0, in: Self.pluginName) }
        sections.insert(options + Self.block(pluginOptions.map(\.text), "text"), at: 1)
        return Array(sections.joined(separator: [""]))
    }

    /// The options that each of the plugin's commands has, unless it only groups others.
    private var pluginOptions: [Part] {
        let leaves = plugin.filter { !$0.text.contains("SUBCOMMANDS:") }.map(Self.parts)
        return leaves[0].filter { part in
            part.isEntry && leaves.allSatisfy { $0.contains { $0.content == part.content } }
        }
    }

    private func differences(from local: Help, to plugin: Help) -> [String] {
        let common = Set(pluginOptions.map(\.label) + ["--state-dir"])
        func parts(of help: Help, absentFrom other: Help) -> [Part] {
            let shared = Set(Self.parts(of: other).map(\.content))
            return Self.parts(of: help).filter {
                !shared.contains($0.content) && !common.contains($0.label)
            }
        }
        let removed = parts(of: local, absentFrom: plugin).map { "- \($0.label)" }
        let added = parts(of: plugin, absentFrom: local).flatMap { $0.text.split(separator: "\n") }
        return removed + added.map { "+ \($0)" }
    }

    /// Leaves out the usage line, which repeats the arguments and options.
    private static func parts(of help: Help) -> [Part] {
        help.text.components(separatedBy: "\n\n").flatMap { paragraph -> [Part] in
            if paragraph.hasPrefix("USAGE:") { return [] }
            guard paragraph.starts(with: #/[A-Z ]+:\n/#) else {
                return [Part(text: paragraph.replacing("EXAMPLES\n", with: ""), isEntry: false)]
            }
            let entries = paragraph.split(separator: #/\n(?=  \S)/#).dropFirst()
            return entries.map { Part(text: String($0), isEntry: true) }
        }
    }

    private static func section(of help: Help, in program: String) -> [String] {
        let name = ([program] + help.words).joined(separator: " ")
        return ["### \(name)", ""] + block([help.text], "text")
    }

    private static func block(_ lines: [String], _ language: String) -> [String] {
        ["```\(language)"] + lines + ["```"]
    }
}
