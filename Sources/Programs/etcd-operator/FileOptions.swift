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
        let files = try sources.map { SpecFile(path: $0.path, bytes: try $0.read()) }
        var lines = files.flatMap(\.warnings)
        let errors = files.flatMap(\.errors)
        lines += errors.dropLast()
        for line in lines { Terminal.standardError.write(line + "\n") }
        if let last = errors.last { throw CommandFailure(.failed, lines: last) }
        return files
    }
}
