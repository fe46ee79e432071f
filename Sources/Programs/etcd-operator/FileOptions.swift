import ArgumentParser
import MachineOperator
import Verbs

/// `-f`, for commands that read any number of files.
struct FileOptions: ParsableArguments {
    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "A file or directory to read, or - for standard input. May be repeated.",
            valueName: "path"
        ),
        completion: .file()
    )
    var filename: [String] = []

    /// Reads the spec files and reports their warnings. Throws if any of them is invalid.
    static func validSpecs(at paths: [String]) throws -> [SpecFile] {
        let sources = try paths.flatMap { try SpecSource.files(at: $0) }
        let files = try sources.map { try $0.parse() }
        let errors = files.flatMap(\.errors)
        let lines = files.flatMap(\.warnings) + errors.dropLast()
        for line in lines { Terminal.standardError.write(line + "\n") }
        if let last = errors.last { throw CommandFailure(.failed, lines: last) }
        return files
    }
}
