import Foundation
import PackagePlugin

/// Generates `recordedCommit()` for the target `BuildCommit`.
///
/// Package.swift cannot pass the commit itself: SwiftPM caches the evaluated manifest, so
/// `Context.gitInformation` would keep naming an earlier commit.
@main
struct RecordCommit: BuildToolPlugin {
    /// Leaves an unchanged file alone, so that nothing is compiled again. `--git-dir` keeps git
    /// from reporting the commit of an unrelated repository in a parent directory.
    private static let script = #"""
        commit=${3:-$(git --git-dir="$1" rev-parse --verify --quiet HEAD 2>/dev/null)}
        line="func recordedCommit() -> String { \"${commit:-unknown}\" }"
        [ "$line" = "$(cat "$2" 2>/dev/null)" ] || echo "$line" >"$2"
        """#

    func createBuildCommands(context: PluginContext, target: any Target) -> [Command] {
        let git = context.package.directoryURL.appendingPathComponent(".git")
        let output = context.pluginWorkDirectoryURL.appendingPathComponent("RecordedCommit.swift")
        // For builds without a checkout, as in the Dockerfile.
        let named = ProcessInfo.processInfo.environment["BUILD_COMMIT"] ?? ""
        let command = Command.buildCommand(
            displayName: "Recording the commit",
            executable: URL(fileURLWithPath: "/bin/sh"),
            arguments: ["-c", Self.script, "sh", git.path, output.path, named],
            environment: [:],
            inputFiles: inputs(of: git),
            outputFiles: [output]
        )
        return [command]
    }

    /// The directory that holds HEAD, if there is one. Git creates a lock file in it whenever HEAD
    /// moves, which changes its modification time.
    private func inputs(of git: URL) -> [URL] {
        var directory = git
        // In a worktree or submodule, `.git` is a file that names the directory.
        if let text = try? String(contentsOf: git, encoding: .utf8), text.hasPrefix("gitdir: ") {
            let path = String(text.dropFirst("gitdir: ".count).prefix { !$0.isNewline })
            let checkout = git.deletingLastPathComponent().path
            directory = URL(fileURLWithPath: path.hasPrefix("/") ? path : "\(checkout)/\(path)")
        }
        return FileManager.default.fileExists(atPath: directory.path) ? [directory] : []
    }
}
