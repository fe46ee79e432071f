import Foundation
import TestKit
import Testing

/// Each release's `etcdctl` prints the same output with etcd-member as with that release's etcd.
@Suite(.serialized, .timeLimit(.minutes(5)))
struct EtcdctlTests {
    private static func contender(_ release: EtcdRelease) -> Contender {
        release == .v3_4 ? .v3_4 : .v3_5
    }

    @Test(arguments: EtcdRelease.allCases)
    func `every etcdctl command prints the same with etcd-member as with etcd`(release: EtcdRelease)
        async throws
    {
        try require(release.testDescription, isThere: release.isInstalled)
        let lines = EtcdctlCommands.all
        let theirs = Task { try await transcripts(of: lines, release, Self.contender(release)) }
        defer { theirs.cancel() }
        let found = try await transcripts(of: lines, release, .ours)
        let expected = try await theirs.value
        try #require(expected.count == lines.count && found.count == lines.count)
        for (number, line) in lines.enumerated() {
            if release == .v3_4, EtcdctlCommands.newer.contains(line) { continue }
            #expect(found[number] == expected[number], "\(line)")
        }
    }

    private func transcripts(
        of lines: [String],
        _ release: EtcdRelease,
        _ contender: Contender
    ) async throws -> [String] {
        let server = try await LoneServer(contender)
        let session = EtcdctlSession(release: release, server: server)
        let transcripts = try await session.perform(lines)
        try await server.stop()
        return transcripts
    }

    @Test(arguments: EtcdRelease.allCases)
    func `the etcdctl comparison test covers every etcdctl command that contacts a server`(
        release: EtcdRelease
    ) async throws {
        let help = try await Program.run(
            try release.tool("etcdctl"),
            ["help"],
            environment: ["ETCDCTL_API": "3"]
        )
        let list = help.output.components(separatedBy: "COMMANDS:").last?
            .components(separatedBy: "OPTIONS:").first
        // Each line has a tab, the command, more tabs and a description.
        let commands = (list ?? "").split(separator: "\n").compactMap {
            $0.split(separator: "\t").first.map(String.init)
        }
        #expect(commands.count > 40)
        let lines = EtcdctlCommands.all + Self.mirrors
        for command in commands where !EtcdctlCommands.local.contains(command) {
            let isThere = lines.contains { $0.contains("etcdctl \(command)") }
            #expect(isThere, "etcdctl \(command) is not in the table")
        }
    }

    // MARK: Mirrors

    /// Mirrors between etcd and etcd-member.
    @Test(arguments: EtcdRelease.allCases, [true, false])
    func `make-mirror copies keys between etcd and etcd-member in both directions`(
        release: EtcdRelease,
        fromOurs: Bool
    ) async throws {
        try require(release.testDescription, isThere: release.isInstalled)
        let theirs = try await LoneServer(Self.contender(release))
        let ours = try await LoneServer(.ours)
        let (source, target) = fromOurs ? (ours, theirs) : (theirs, ours)
        let session = EtcdctlSession(release: release, server: source, other: target.client)
        let transcripts = try await session.perform(Self.mirrors)
        #expect(transcripts.last == Self.mirrored, "\(transcripts)")
        try await theirs.stop()
        try await ours.stop()
    }

    private static let mirrors = [
        "for n in 1 2 3; do etcdctl put m/$n $n; done; etcdctl put other x",
        "there() { $TOOL --endpoints=$OTHER get '' --prefix; }",
        "etcdctl make-mirror --prefix=m/ --dest-prefix=d/ $OTHER & one=$!",
        "etcdctl make-mirror --prefix=m/ --no-dest-prefix $OTHER & two=$!",
        "etcdctl make-mirror --prefix=m/ $OTHER & three=$!",
        "until_same 'there | grep -c .' 'echo 18'",
        "etcdctl put m/4 four; etcdctl del m/1; etcdctl put m/2 zwei",
        "until_same 'there | grep -c four' 'echo 3'; until_same 'there | grep -c zwei' 'echo 3'",
        "kill $one $two $three; wait",
        "there",
    ]

    private static let mirrored =
        ["", "d/", "m/"].map { "\($0)2\nzwei\n\($0)3\n3\n\($0)4\nfour\n" }.joined() + "exit 0\n"
}
