import FoundationEssentials
import TestKit

/// What etcd 3.6 or 3.7 answers to the scenarios of a group, where that differs from the release
/// before. The files are in `Testdata/releases`, and are written only by `UPDATE_TESTDATA=1`.
struct ReleaseRecording {
    private let script: Script

    init(of release: Contender, _ group: Group) {
        let directory = "\(repositoryRoot())/Tests/ConformanceTests/Testdata/releases"
        script = Script(path: "\(directory)/\(release.rawValue)/\(group.name).txt")
    }

    /// By the names of their scenarios.
    func answers() throws -> [String: Script.Exchange] {
        guard FileManager.default.fileExists(atPath: script.path) else { return [:] }
        return Dictionary(
            uniqueKeysWithValues: try script.exchanges().map { ($0.command.name, $0) }
        )
    }

    func write(_ answers: [(name: String, answer: String)]) throws {
        let file = URL(filePath: script.path)
        if FileManager.default.fileExists(atPath: script.path) {
            try FileManager.default.removeItem(at: file)
        }
        guard !answers.isEmpty else { return }
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(),
            withIntermediateDirectories: true
        )
        let text = answers.map { "\($0.name)\n----\n\($0.answer)\n" }.joined(separator: "\n")
        try Data(text.utf8).write(to: file)
    }
}
