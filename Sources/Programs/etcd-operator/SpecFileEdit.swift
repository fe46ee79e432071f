import ArgumentParser
import ClusterAPI
import ClusterModel
import MachineOperator
import ProcessesAndFiles
import Verbs

/// The arguments of commands that edit a cluster's spec file.
struct SpecFileEdit: ParsableArguments {
    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String]

    @Flag(help: "Print the lines that would change, without editing the spec file.")
    var dryRun = false

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "The spec file to edit. Default: the file that the cluster was last read from.",
            valueName: "file"
        ),
        completion: .file()
    )
    var filename: String?

    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    /// Sets one value in the file, and prints the result.
    ///
    /// - Parameter check: Throws to reject the edit.
    /// - Parameter story: Describes the edit, to follow the cluster's name: `scaled from 3 to 5`.
    func set(
        _ change: SpecEdit.Change,
        check: (SpecEdit, _ file: String) throws -> Void = { _, _ in },
        story: (SpecEdit) -> String
    ) throws {
        let directory = try state.open()
        let name = try namespace.name(in: words)
        let action =
            switch change {
            case .replicas: "scale"
            case .restartedAt: "restart"
            case .restore: "restore all of"
            case .approvedRecovery: "recover"
            }
        try directory.resource(name).checkManaged(to: action)
        if let filename { Sudo.noteNamed(filename) }
        let file = try filename ?? source(of: name, in: directory)
        let replacement = try SpecReplacement(of: file)
        let edit = try SpecEdit(
            file: file,
            text: replacement.text,
            cluster: name,
            setting: change,
            in: try directory.cluster(name).record()
        )
        try check(edit, file)
        for warning in edit.warnings { Terminal.standardError.write(warning + "\n") }
        guard edit.bytes != replacement.text else {
            print("\(name.argument) unchanged: \(change)")
            return
        }
        var location = ": \(edit.place)"
        // The restore source may itself be a file, so a bare location after it would be ambiguous.
        if case .restore = change { location = " (spec.restore in \(edit.place))" }
        guard !dryRun else {
            print("\(name.argument) would be \(story(edit))\(location)")
            print(changedLines(from: replacement.text, to: edit.bytes), terminator: "")
            return
        }
        try replacement.write(edit.bytes)
        print("\(name.argument) \(story(edit))\(location)")
        OperatorPresence(directory, asking: true).warn(afterEditing: file)
    }

    private func source(of name: ClusterName, in directory: StateDirectory) throws -> String {
        guard let record = try directory.cluster(name).record() else {
            throw CommandFailure(
                .failed,
                "\(name.argument) has not been created yet, so its spec file is unknown",
                remedy: "specify the file with --filename"
            )
        }
        return record.source
    }

    /// The lines in which two texts differ, as `diff` shows them.
    private func changedLines(from old: [UInt8], to new: [UInt8]) -> String {
        let old = lines(old)
        let new = lines(new)
        let same = zip(old, new).prefix { $0 == $1 }.count
        let tail = zip(old.dropFirst(same).reversed(), new.dropFirst(same).reversed())
            .prefix { $0 == $1 }.count
        let removed = old.dropFirst(same).dropLast(tail).map { "-\($0)\n" }
        let added = new.dropFirst(same).dropLast(tail).map { "+\($0)\n" }
        return (removed + added).joined()
    }

    private func lines(_ text: [UInt8]) -> [String] {
        String(decoding: text, as: UTF8.self)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(String.init)
    }
}
