import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct StandbyTests {
        private static func spec(_ kind: Kind, _ fields: String) throws -> String {
            try LoadedCluster.spec(kind, 1, "{ basePort: \(RunningCluster.nextPort()) }", fields)
        }

        @Test func `a standby follows users and a restore, and is promoted`() async throws {
            try await sideBySide([Kind.ours, .current]) { kind in
                let store = try TemporaryDirectory("etcd-operator-standby")
                defer { store.remove() }
                // The same name and store, as on a second site.
                let backup = """
                    backup: { store: { file: { path: \(store.path) } },
                        continuous: { enabled: true, flushInterval: 1s } }
                    """
                let source = try await RunningCluster.start(spec: try Self.spec(kind, backup))
                let text = try Self.spec(kind, "\(backup)\n  standby: { cluster: quickstart }")
                let standby = try RunningCluster(spec: text)
                try await source.putAndAwaitLog("a")
                try await standby.awaitData(of: source)
                #expect(standby.members().isEmpty)

                let restore = try await source.operatorCommand("restore", "quickstart")
                try #require(restore.status == 0, "\(restore.errors)")
                try await eventually("the source is restored", within: .seconds(60)) {
                    let phase = try source.field("restore", "phase") as? String
                    return try source.status()["incarnation"] as? Int == 2 && phase == "Done"
                }
                try await source.putAndAwaitLog("b")
                let before = try source.field("backup", "last") as? String
                _ = try await source.etcdctl("user", "add", "shop:secret")
                try await eventually("the new user is backed up", within: .seconds(60)) {
                    try source.field("backup", "last") as? String != before
                }
                try await source.putAndAwaitLog("c")
                try await standby.awaitData(of: source)

                // The last changes arrive while no operator follows them.
                standby.controller.signal(SIGKILL)
                let lease = try await source.etcdctl("lease", "grant", "600").split(separator: " ")[
                    1
                ]
                _ = try await source.etcdctl("put", "/leased", "x", "--lease=\(lease)")
                _ = try await source.etcdctl("del", "/a")
                try await source.putAndAwaitLog("d")
                let expected = try await source.pairs()
                await source.stop()
                let promoted = text.replacing(
                    "cluster: quickstart",
                    with: "cluster: quickstart, promote: true"
                )
                try Data(promoted.utf8).write(
                    to: URL(fileURLWithPath: standby.spec),
                    options: .atomic
                )
                try standby.startController()
                try await standby.waitUntilServing()
                #expect(try await standby.pairs() == expected)
                #expect(try await standby.etcdctl("user", "list") == "shop\n")
                #expect(
                    try await standby.etcdctl("lease", "timetolive", "\(lease)").contains("600s")
                )
                try await standby.putAndAwaitLog("e")
                await standby.stop()
            }
        }
    }
}

extension RunningCluster {
    fileprivate func field(_ path: String...) throws -> Any? {
        path.reduce(try status() as Any?) { ($0 as? [String: Any])?[$1] }
    }

    fileprivate func putAndAwaitLog(_ name: String) async throws {
        let output = try await etcdctl("put", "/\(name)", name, "--write-out=json")
        let response = try JSONSerialization.jsonObject(with: Data(output.utf8)) as? [String: Any]
        let revision = try #require((response?["header"] as? [String: Any])?["revision"] as? Int)
        try await eventually("the delta log has \(name)", within: .seconds(60)) {
            // The status file is written only every few seconds.
            let json = try await operatorCommand("get", "quickstart", "-o=json").output
            let found = json.firstMatch(of: /"log"\s*:\s*\{[^}]*"revision"\s*:\s*(\d+)/)
            return found.flatMap { Int($0.1) } ?? 0 >= revision
        }
    }

    fileprivate func awaitData(of source: RunningCluster) async throws {
        let output = try await source.etcdctl("get", "none", "--write-out=json")
        let revision = output.firstMatch(of: /"revision":(\d+)/).flatMap { Int($0.1) }
        try await eventually("the standby has caught up", within: .seconds(60)) {
            try field("standby", "revision") as? Int == revision
        }
    }

    /// All keys with their values, revisions, versions and leases.
    fileprivate func pairs() async throws -> Substring {
        let output = try await etcdctl("get", "/", "--prefix", "--write-out=json")
        return output[try #require(output.firstRange(of: #""kvs""#)).lowerBound...]
    }
}
