import DiskIO
package import Server

/// An offline subcommand of `etcd-member`, such as `etcd-member snapshot status FILE`.
package struct Command: Sendable {
    /// For example, `snapshot status`.
    let name: String
    /// The operands for the usage line, such as `FILE`.
    let operands: String
    let operandCount: ClosedRange<Int>
    /// The description for `--help`.
    let meaning: String
    let flags: [Flag]
    let examples: [String]
    let run: @Sendable (Call) throws(Fatal) -> ExitCode

    /// A parsed command line.
    struct Call {
        let command: String
        let flags: FlagParser
        /// The base for relative paths.
        let workingDirectory: String
        let disk: any Disk = FileDisk()

        func path(_ text: String) -> String {
            text.hasPrefix("/") ? text : "\(workingDirectory)/\(text)"
        }

        /// The path of the first operand.
        var operand: String { path(flags.operands[0]) }

        func requiredPath(_ flag: String) throws(Fatal) -> String {
            guard let text = flags.nonEmpty(flag) else {
                let remedy = "see etcd-member \(command) --help"
                throw Fatal(.configuration, "--\(flag) is required", remedy: remedy)
            }
            return path(text)
        }

        func revision(_ flag: String) throws(Fatal) -> Int64 {
            guard let revision = Int64(flags.value(flag)) else {
                let what = "--\(flag)=\(flags.value(flag)) is too large"
                throw Fatal(.configuration, what, remedy: "use a value below 2^63")
            }
            return revision
        }

        var format: OutputFormat {
            OutputFormat(rawValue: flags.value("write-out")) ?? .simple
        }

        func open(_ path: String) throws(Fatal) -> any DiskFile {
            do throws(DiskError) {
                return try disk.open(path, .read)
            } catch {
                throw Fatal(.failure, "\(error)", remedy: "specify a readable file")
            }
        }
    }

    static let help = Flag("help", .boolean, "false", "Print this help and exit.", shorthand: "h")
    static let writeOut = Flag(
        "write-out",
        .oneOf(OutputFormat.allCases.map(\.rawValue)),
        "simple",
        "Output format: simple, table, json or fields.",
        shorthand: "w"
    )

    /// In the order in which `--help` lists them.
    static let all: [Command] = [
        SnapshotCommands.status, SnapshotCommands.restore, SalvageCommand.salvage,
        SnapshotAtCommand.snapshot, StageCommand.stage, ContentCommands.get, DiffCommand.diff,
        UsageCommand.usage, UsersCommand.users, SnapshotAtCommand.compact,
        HashCommand.hashKV, InspectCommand.inspect, CheckCommands.log, CheckCommands.store,
        CheckCommands.snapshot, LogCommands.raiseCommit, TailCommand.tail,
    ]

    /// The entries of `etcd-member --help`.
    package static var summaries: [String] {
        all.map { "  \($0.name) \($0.operands)\n    \($0.meaning)" }
    }

    /// Runs the command that the arguments name. Returns nil if they are empty or start with a
    /// flag, which means running a member.
    package static func run(
        _ arguments: [String],
        workingDirectory: String
    ) throws(Fatal) -> ExitCode? {
        guard let first = arguments.first, !first.hasPrefix("-") else { return nil }
        let words = arguments.prefix { !$0.hasPrefix("-") }
        guard
            let command = all.first(where: { command in
                words.starts(with: command.name.split(separator: " ").map(String.init))
            })
        else { return try explain(arguments, words) }
        let rest = arguments.dropFirst(command.name.split(separator: " ").count)
        let flags = try FlagParser(
            arguments: Array(rest),
            environment: [:],
            table: command.flags + [help],
            takesOperands: true
        )
        if flags.isOn("help") {
            StandardStream.output.write(command.usage)
            return .stopped
        }
        guard command.operandCount.contains(flags.operands.count) else {
            throw Fatal(
                .configuration,
                command.operands.isEmpty
                    ? "\(command.name) takes only flags, got argument '\(flags.operands[0])'"
                    : """
                    \(command.name) expects \(command.operands), got \(flags.operands.count) \
                    argument(s)
                    """,
                remedy: "see etcd-member \(command.name) --help"
            )
        }
        let call = Call(command: command.name, flags: flags, workingDirectory: workingDirectory)
        return try command.run(call)
    }

    /// Handles arguments that name no command: prints help for the matching commands if requested,
    /// and fails otherwise.
    private static func explain(
        _ arguments: [String],
        _ words: ArraySlice<String>
    ) throws(Fatal) -> ExitCode {
        let family = all.filter { $0.name.hasPrefix("\(words.first ?? "") ") }
        let asksForHelp =
            arguments == ["help"] || arguments.contains("--help") || arguments.contains("-h")
        if asksForHelp {
            let shown = family.isEmpty ? all : family
            StandardStream.output.write(shown.map(\.usage).joined(separator: "\n"))
            return .stopped
        }
        throw Fatal(
            .configuration,
            "'\(words.joined(separator: " "))' is neither a flag nor a command",
            remedy: "commands are: "
                + (family.isEmpty ? all : family).map(\.name)
                .joined(separator: ", ")
        )
    }

    private var usage: String {
        let words = ["Usage: etcd-member", name, operands, "[flags]"].filter { !$0.isEmpty }
        var lines = [words.joined(separator: " "), "", meaning, ""]
        for flag in flags + [Command.help] {
            let short = flag.shorthand.map { "-\($0), " } ?? ""
            lines += ["  \(short)--\(flag.name) '\(flag.fallback)'", "    \(flag.meaning)"]
        }
        lines += ["", "Examples:"] + examples.map { "  \($0)" }
        return lines.joined(separator: "\n") + "\n"
    }
}
