import ArgumentParser
import BackupJobs
import Glibc

// The arguments of the `backup` verbs. `forwarded` spells them for the same verb in a work Pod.

extension PastSnapshot.Moment: ExpressibleByArgument {
    package init?(argument: String) { self.init(argument) }
}

/// A point in time, or `now`, together with its spelling.
struct MomentArgument: ExpressibleByArgument {
    let text: String
    let value: ClusterSnapshot.Moment

    init?(argument: String) {
        text = argument
        value = ClusterSnapshot.Moment(argument)
    }
}

let momentHelp = ArgumentHelp(
    """
    A backup, a timeline, or latest. With spec.backup.continuous, also a revision, an RFC 3339 \
    time, or NAME+N (N revisions after backup NAME).
    """,
    valueName: "point-in-time"
)

private func viewHelp(_ valueName: String) -> ArgumentHelp {
    ArgumentHelp("\(momentHelp.abstract) Use now for the running cluster.", valueName: valueName)
}

struct BackupName: ParsableArguments {
    @Argument(help: "A backup name from `backup list`, or latest.")
    var backup: String
}

struct TakeOverOption: ParsableArguments {
    @Flag(
        help: """
            Take ownership of a backup location that another operator last wrote to, or that was \
            emptied. Use only if no other operator still backs up this cluster.
            """
    )
    var takeOver = false
}

struct ListOptions: ParsableArguments {
    @Flag(help: "Include deleted backups that can still be recovered.")
    var deleted = false

    @OptionGroup var output: OutputOptions

    var forwarded: [String] {
        ["--output=\(output.format.rawValue)"] + (deleted ? ["--deleted"] : [])
            + (output.noHeaders ? ["--no-headers"] : [])
    }
}

struct VerifyOptions: ParsableArguments {
    @Flag(help: "Also run a restore drill.") var restore = false

    var forwarded: [String] { restore ? ["--restore"] : [] }
}

struct DeleteOptions: ParsableArguments {
    @Flag(help: "Recover a backup that was deleted within the last 24 hours.")
    var undo = false

    var forwarded: [String] { undo ? ["--undo"] : [] }

    func check(_ backup: String) throws {
        guard undo, backup == "latest" else { return }
        throw ValidationError(
            "--undo requires a backup name, not latest; see `backup list --deleted`"
        )
    }
}

struct ExportArguments: ParsableArguments {
    @Argument(help: viewHelp("point-in-time")) var moment: MomentArgument
    @Argument(
        help: "The file to write, which must not exist, or - for standard output.",
        completion: .file()
    )
    var file: String

    var isToStandardOutput: Bool { file == "-" || file == "/dev/stdout" }

    func checkNoTerminal() throws {
        guard isatty(1) == 0 else {
            throw CommandFailure(
                .usage,
                "cannot write a binary snapshot to a terminal",
                remedy: "redirect standard output, or specify a file"
            )
        }
    }
}

struct CatArguments: ParsableArguments {
    @Argument(help: viewHelp("point-in-time")) var moment: MomentArgument
    @Argument(help: "The key to read.") var key: String

    var forwarded: [String] { ["--", moment.text, key] }
}

struct DiffArguments: ParsableArguments {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json
    }

    @Argument(help: viewHelp("from")) var from: MomentArgument
    @Argument(help: "The later point in time, in any form that <from> accepts.")
    var to: MomentArgument
    @Option(help: "Only compare keys with this prefix.") var prefix = ""
    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format = Format.text

    var forwarded: [String] {
        [from.text, to.text, "--output=\(format.rawValue)"]
            + (prefix.isEmpty ? [] : ["--prefix=\(prefix)"])
    }
}
