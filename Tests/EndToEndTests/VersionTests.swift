import TestKit
import Testing

@Suite struct VersionTests {
    @Test
    func `the version command prints the release, the API group and the Git commit`() async throws {
        let program = "\(builtPrograms())/etcd-operator"
        let release = try await Program.run(program, ["--version"]).output
        let output = try await Program.run(program, ["version"]).output
        #expect(output.hasPrefix("etcd-operator \(release)resources     etcd-operator.dev/"))
        let member = try await Program.run("\(builtPrograms())/etcd-member", ["--version"]).output
        #expect(member.hasSuffix("\nRelease: \(release)"))

        let words = try #require(output.split(separator: "\n").last).split(separator: " ")
        try #require(words.count == 2 && words[0] == "commit", "\(output)")
        let commit = String(words[1])
        // HEAD may have moved since the build, so any commit of the checkout passes.
        if try await isCommit("HEAD") {
            let isKnown = try await isCommit(commit)
            #expect(isKnown, "\(output)")
        } else {
            #expect(commit == "unknown")
        }
    }

    private func isCommit(_ name: String) async throws -> Bool {
        let git = try #require(installed("git"))
        let arguments = ["--git-dir=\(repositoryRoot())/.git", "cat-file", "-t", name]
        return try await Program.run(git, arguments).output == "commit\n"
    }
}
