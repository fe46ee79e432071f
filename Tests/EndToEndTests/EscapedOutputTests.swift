import Foundation
import TestKit
import Testing

/// Control characters from file names and specs are printed as text.
@Suite(.timeLimit(.minutes(2))) struct EscapedOutputTests {
    private static let name = "a\u{1B}[2J\nb\u{9B}.yaml"
    private static let escaped = #"a\u001b[2J\nb\u009b.yaml"#
    private static let spec = """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata: {name: e}
        spec: {replicas: 3}

        """

    /// Runs a command in a new directory that holds one file. The file name is the last argument.
    private func run(
        _ arguments: String...,
        name: String = EscapedOutputTests.name,
        text: String? = EscapedOutputTests.spec
    ) async throws -> Program.Outcome {
        let directory = try TemporaryDirectory("etcd-operator-escapes")
        defer { directory.remove() }
        let state = "\(directory.path)/state"
        try FileManager.default.createDirectory(atPath: state, withIntermediateDirectories: false)
        if let text {
            try Data(text.utf8).write(to: URL(fileURLWithPath: "\(directory.path)/\(name)"))
        }
        return try await Program.run(
            "\(builtPrograms())/etcd-operator",
            arguments + [name],
            environment: ["ETCD_OPERATOR_STATE_DIR": state],
            directory: directory.path
        )
    }

    @Test func `control characters in a file name are escaped in all output`() async throws {
        let valid = try await run("validate")
        #expect(valid.output.hasPrefix("\(Self.escaped): ok"))
        let missing = try await run("plan", "-f", text: nil)
        #expect(missing.errors.contains(Self.escaped))
        let described = try await run("plan", "-f")
        #expect(described.output.contains(" \(Self.escaped)\n"))
    }

    @Test(arguments: ["validate", "plan"])
    func `a syntax error's excerpt keeps its line breaks unescaped`(verb: String) async throws {
        let outcome =
            if verb == "plan" {
                try await run(verb, "-f", text: "a: b: c\n")
            } else {
                try await run(verb, text: "a: b: c\n")
            }
        #expect(outcome.errors.contains("\(Self.escaped):1:"))
        #expect(outcome.errors.contains("\n  1 | a: b: c\n"))
    }

    @Test(arguments: ["json", "yaml"])
    func `JSON and YAML output escapes a bidi control character inside a quoted string`(
        format: String
    ) async throws {
        let outcome = try await run("plan", "-o", format, "-f", name: "a\u{202E}b.yaml")
        #expect(outcome.output.contains(#": "a\u202eb.yaml""#))
    }
}
