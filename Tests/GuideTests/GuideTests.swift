import TestKit
import Testing

/// Runs the commands that a new user types, and compares their output with the page.
@Suite(.serialized, .enabled(if: installed("etcdctl") != nil, "needs etcdctl; run .ci/setup"))
struct GuideTests {
    private func follow(_ script: String, _ arguments: String...) async throws {
        let home = try TemporaryDirectory("guide")
        defer { home.remove() }
        let outcome = try await Program.run(
            "\(repositoryRoot())/Tests/System/\(script)",
            arguments,
            environment: [
                "PATH": "\(builtPrograms()):\(environment("PATH") ?? "")",
                "ETCD_OPERATOR_STATE_DIR": "\(home.path)/state",
            ],
            directory: home.path,
            within: .seconds(900)
        )
        #expect(outcome.status == 0, "\(outcome.output)\(outcome.errors)")
    }

    @Test
    func `the README's commands work as written, and again after its line that starts over`()
        async throws
    {
        try await follow("follow-readme", builtPrograms())
    }

    @Test func `the tutorial works on one machine`() async throws {
        let page = "\(repositoryRoot())/Sources/Documentation/Tutorial.md"
        try await follow("follow-tutorial", page, "On one machine")
    }
}
