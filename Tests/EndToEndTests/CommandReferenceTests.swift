import Foundation
import TestKit
import Testing

@Suite struct CommandReferenceTests {
    /// The part of ArgumentParser's JSON description that names the commands.
    private struct Command: Decodable {
        let commandName: String
        let shouldDisplay: Bool?
        let subcommands: [Command]?

        /// The words that invoke this command and each visible one below it.
        var paths: [[String]] {
            guard shouldDisplay != false, commandName != "help" else { return [] }
            return [[commandName]] + (subcommands ?? []).flatMap(\.paths).map { [commandName] + $0 }
        }
    }

    private struct Tool: Decodable {
        let command: Command
    }

    @Test func `the command reference has the help of each command once`() async throws {
        let directory = try TemporaryDirectory("etcd-operator-plugin")
        defer { directory.remove() }
        let plugin = "\(directory.path)/kubectl-etcd_operator"
        try FileManager.default.createSymbolicLink(
            atPath: plugin,
            withDestinationPath: "\(builtPrograms())/etcd-operator"
        )
        let reference = CommandReference(
            local: try await help(of: "\(builtPrograms())/etcd-operator"),
            plugin: try await help(of: plugin)
        )
        try expectReference(in: "Commands.md", section: "commands", toBe: reference.commands)
        try expectReference(in: "Commands.md", section: "plugin", toBe: reference.pluginOnly)
    }

    private func help(of program: String) async throws -> [CommandReference.Help] {
        let json = try await output(of: program, ["--experimental-dump-help"])
        let tool = try JSONDecoder().decode(Tool.self, from: Data(json.utf8))
        var helps: [CommandReference.Help] = []
        for path in tool.command.paths {
            let text = try await output(of: program, path.dropFirst() + ["--help"])
            helps.append(CommandReference.Help(words: Array(path.dropFirst()), text: text))
        }
        return helps
    }

    private func output(of program: String, _ words: [String]) async throws -> String {
        let outcome = try await Program.run(program, words, environment: ["COLUMNS": "100"])
        #expect(outcome.status == 0, "\(words): \(outcome.errors)")
        return outcome.output.trimmingCharacters(in: .newlines)
    }
}
