import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct StandbyTests {
        private static func spec(_ kind: Kind, _ fields: String) throws -> String {
            try LoadedCluster.spec(kind, 1, "{ basePort: \(RunningCluster.nextPort()) }", fields)
        }

        @Test
        func
            `a promoted standby has its source's keys and users, even after a source restore`()
            async throws
        {
            try await sideBySide([Kind.ours, .current]) { kind in
                let store = try TemporaryDirectory("etcd-operator-standby")
                defer { store.remove() }
                // The same name and store, as on a second site.
                let backup = """
                    backup: { store: { file: { path: \(store.path) } },
                        \(RunningCluster.logOnly) }
                    """
                let source = try await RunningCluster.start(spec: try Self.spec(kind, backup))
                let text = try Self.spec(kind, "\(backup)\n  standby: { cluster: quickstart }")
                    .replacing("healing: {", with: "healing: { leases: Keep,")
                let standby = try RunningCluster(spec: text)
                try await source.takeLock()
                try await source.putAndAwaitLog("a")
                try await standby.awaitData(of: source)
                #expect(standby.members().isEmpty)

                try await source.editSpec("restore", "--force")
                try await eventually("the source is restored", within: .seconds(60)) {
                    let phase = try source.field("restore", "phase") as? String
                    return try source.status()["incarnation"] as? Int == 2 && phase == "Done"
                }
                try await source.expectLockRevoked()
                try await source.putAndAwaitLog("b")
                try await Self.addUser("shop", to: source, in: store.path)
                try await source.putAndAwaitLog("c")
                try await standby.awaitData(of: source)

                // The last changes arrive while no operator follows them.
                standby.controller.signal(SIGKILL)
                try await standby.controller.waitForExit()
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
                try standby.saveSpec(promoted)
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

        @Test
        func
            `a standby with allMembers is promoted to three consistent members without learners`()
            async throws
        {
            try await sideBySide([Kind.ours, .current]) { kind in
                let store = try TemporaryDirectory("etcd-operator-standby")
                defer { store.remove() }
                let backup = """
                    backup: { store: { file: { path: \(store.path) } },
                        \(RunningCluster.logOnly) }
                    """
                let source = try await RunningCluster.start(spec: try Self.spec(kind, backup))
                let fields = "\(backup)\n  standby: { cluster: quickstart, allMembers: true }"
                let network = "{ basePort: \(RunningCluster.nextPort()) }"
                let text = try LoadedCluster.spec(kind, 3, network, fields)
                let standby = try RunningCluster(spec: text)
                try await source.takeLock()
                // The first key is copied, and the second is applied to each copy.
                for key in ["a", "b"] {
                    try await source.putAndAwaitLog(key)
                    try await standby.awaitData(of: source)
                    let wait = try await standby.operatorCommand("rollout", "status", "quickstart")
                    try #require(wait.status == 0, "\(wait.errors)")
                }
                let expected = try await source.pairs()
                await source.stop()
                try await standby.promote()

                #expect(try await standby.pairs() == expected)
                try await standby.expectLockRevoked()
                let hashes = try await standby.etcdctl("endpoint", "hashkv", "--cluster")
                    .split(separator: "\n").map { $0.split(separator: ", ")[1] }
                #expect(hashes.count == 3 && Set(hashes).count == 1)
                let events = try await standby.operatorCommand("events", "quickstart").output
                #expect(events.contains("StandbyPromoted") && !events.contains("LearnerAdded"))
                #expect(!events.contains("MemberRestarted"))

                // Switch over from three members, and back from one.
                let next = try await Self.switchOver(from: standby, kind, backup, round: 1)
                try await Self.switchOver(from: next, kind, backup, round: 2).stop()
            }
        }

        /// Returns once the present timeline has saved the user.
        private static func addUser(
            _ name: String,
            to cluster: RunningCluster,
            in store: String
        ) async throws {
            var folder = ""
            func count(_ prefix: String) -> Int {
                let names = try? FileManager.default.contentsOfDirectory(atPath: folder)
                return (names ?? []).count { $0.hasPrefix(prefix) }
            }
            // The first backup would save the user itself.
            try await eventually("the timeline has a backup", within: .seconds(60)) {
                let timeline = try cluster.field("backup", "timeline") as? String ?? ""
                folder = "\(store)/default/quickstart/\(timeline)"
                let incarnation = try cluster.status()["incarnation"] as? Int ?? 0
                return timeline.hasSuffix("-\(incarnation)") && count("full-") >= 2
            }
            let before = count("users-")
            _ = try await cluster.etcdctl("user", "add", "\(name):secret")
            try await eventually("the user is logged", within: .seconds(60)) {
                count("users-") > before
            }
        }

        @Test func `continuous backup captures new etcd users without another full backup`()
            async throws
        {
            try await sideBySide([Kind.ours, .current]) { kind in
                let store = try TemporaryDirectory("etcd-operator-standby")
                defer { store.remove() }
                let backup = """
                    backup: { store: { file: { path: \(store.path) } },
                        \(RunningCluster.logOnly) }
                    """
                let source = try await RunningCluster.start(spec: try Self.spec(kind, backup))
                let text = try Self.spec(kind, "\(backup)\n  standby: { cluster: quickstart }")
                let standby = try RunningCluster(spec: text)
                try await source.putAndAwaitLog("a")
                try await standby.awaitData(of: source)
                let loaded = try #require(try standby.field("standby", "backup") as? String)

                try await Self.addUser("first", to: source, in: store.path)
                let between = Date().addingTimeInterval(1).ISO8601Format()
                try await Task.sleep(for: .seconds(6))
                try await Self.addUser("second", to: source, in: store.path)
                try await source.putAndAwaitLog("b")
                try await standby.awaitData(of: source)
                #expect(try standby.field("standby", "backup") as? String == loaded)
                #expect(try source.field("backup", "count") as? Int == 1)
                await standby.stop()

                try await source.editSpec("restore", "--time=\(between)")
                try await eventually("the source is restored", within: .seconds(60)) {
                    try source.field("restore", "phase") as? String == "Done"
                }
                let users = try await firstAnswer("the restored member serves") {
                    try await source.etcdctl("user", "list")
                }
                #expect(users == "first\n")
                await source.stop()
            }
        }

        /// Scales a cluster to 0 under a client, and returns its promoted standby.
        private static func switchOver(
            from source: RunningCluster,
            _ kind: Kind,
            _ backup: String,
            round: Int
        ) async throws -> RunningCluster {
            try await source.putAndAwaitLog("before")
            let standby = try RunningCluster(
                spec: try spec(kind, "\(backup)\n  standby: { cluster: quickstart }")
            )
            try await standby.awaitData(of: source)
            let prefix = "/round-\(round)/"
            let endpoints = try source.endpoints().joined(separator: ",")
            let rounds = Task { await RunningCluster.putAndDelete(under: prefix, at: endpoints) }
            defer { rounds.cancel() }
            // The second key shows that the first was acknowledged.
            try await eventually("the client writes") {
                try await source.numbers(under: prefix)
            } until: { keys in
                keys.contains { $0 > 1 }
            }
            let user = "user-\(round)"
            _ = try await source.etcdctl("user", "add", "\(user):secret")
            try await source.editSpec("scale", "--replicas=0")
            try await eventually("the source hibernates", within: .seconds(90)) {
                try source.field("phase") as? String == "Hibernated"
            }
            try await standby.promote()

            let (put, deleted) = await rounds.value
            let keys = try await standby.numbers(under: prefix)
            #expect(keys.contains(put) && keys.allSatisfy { $0 > deleted })
            #expect(try await standby.etcdctl("user", "list").contains(user))
            let message = try standby.field("restore", "message") as? String
            #expect(message?.contains("nothing was lost") == true, "\(message ?? "")")
            let events = try await source.operatorCommand("events", "quickstart").output
            #expect(events.contains("LastWritesSaved") && !events.contains("LogEnded"))

            try await source.editSpec("scale", "--replicas=1")
            let rollout = try await source.operatorCommand("rollout", "status", "quickstart")
            let printed = rollout.output + rollout.errors
            #expect(rollout.status == 1 && printed.contains("stays stopped"), "\(printed)")
            await source.stop()
            return standby
        }

        @Test
        func
            `a standby cluster reports a backup gap, and falls back to the secondary store`()
            async throws
        {
            let root = try TemporaryDirectory("etcd-operator-standby")
            defer { root.remove() }
            let stores =
                "store: { file: { path: \(root.path)/one } }, "
                + "secondary: { store: { file: { path: \(root.path)/two } } }"
            let backup = "backup: { \(stores), \(RunningCluster.logOnly) }"
            let source = try await RunningCluster.start(spec: try Self.spec(.ours, backup))
            try await source.putAndAwaitLog("a")
            let text = try Self.spec(.ours, "standby: { cluster: quickstart, \(stores) }")
            let standby = try RunningCluster(spec: text)
            try await standby.awaitData(of: source)

            // Both stores lose a segment that the standby has not seen, and have a later one.
            standby.controller.signal(SIGSTOP)
            try await eventually("the standby's fetch has ended") { !standby.hasJob }
            let timeline = try await eventually("the status names the timeline") {
                try source.field("backup", "timeline") as? String ?? ""
            } until: {
                !$0.isEmpty
            }
            let folders = ["one", "two"].map { "\(root.path)/\($0)/default/quickstart/\(timeline)" }
            try await source.putAndAwaitLog("b")
            try await source.putAndAwaitLog("c")
            let segments = try FileManager.default.contentsOfDirectory(atPath: folders[0])
                .filter { $0.hasPrefix("delta-") }.sorted()
            let lost = try #require(segments.dropLast().last)
            try await eventually("the second store has the segment", within: .seconds(60)) {
                fileNames(in: folders[1]).contains(lost)
            }
            for folder in folders {
                try FileManager.default.removeItem(atPath: "\(folder)/\(lost)")
            }
            standby.controller.signal(SIGCONT)
            try await eventually("the gap is reported", within: .seconds(60)) {
                (try standby.field("standby", "message") as? String)?.contains("has a gap") == true
            }

            _ = try await source.operatorCommand("backup", "create", "quickstart")
            try await source.putAndAwaitLog("d")
            let expected = try await source.pairs()
            await source.stop()
            try FileManager.default.removeItem(atPath: root.path + "/one")
            try Data("not a directory".utf8).write(to: URL(fileURLWithPath: root.path + "/one"))
            try await standby.promote()
            #expect(try await standby.pairs() == expected)
            await standby.stop()
        }
    }

    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct RepeatedRestoreTests {
        @Test(arguments: [false, true])
        func `a restored cluster that loses all data before its first backup is restored again`(
            fromFile: Bool
        ) async throws {
            try await sideBySide(fromFile ? [Kind.ours] : [.ours, .current]) { kind in
                let store = try TemporaryDirectory("etcd-operator-origin")
                defer { store.remove() }
                let fields = """
                    backup: { store: { file: { path: \(store.path) } },
                        \(RunningCluster.logOnly) }
                    """
                let ports = "{ basePort: \(RunningCluster.nextPort()) }"
                // The operator does not watch the files of a cluster that is down.
                let spec = try LoadedCluster.spec(kind, 1, ports, fields)
                    .replacing("dataLoss: {", with: "dataLoss: { policy: AcceptLoss,")
                let cluster = try await RunningCluster.start(spec: spec)
                try await cluster.takeLock()
                try await cluster.putAndAwaitLog("good")
                let file = cluster.folder.path + "/good.db"
                // The delta log may begin before the first backup is complete.
                try await eventually("the first backup is exported") {
                    try await cluster.operatorCommand(
                        "backup",
                        "export",
                        "quickstart",
                        "latest",
                        file
                    )
                } until: {
                    $0.status == 0
                }
                try await cluster.putAndAwaitLog("mistake")
                let source = fromFile ? "--from-file=\(file)" : "--revision=3"
                try await cluster.editSpec("restore", source)

                // The second loss finds a timeline whose origin is another one without a backup.
                for incarnation in [2, 3] {
                    try await cluster.awaitRestore(incarnation: incarnation)
                    try await cluster.putAndAwaitLog("later-\(incarnation)")
                    let expected = try await cluster.pairs()
                    #expect(!expected.contains(Data("/mistake".utf8).base64EncodedString()))
                    try await cluster.loseDataAndFullBackups(in: store.path)
                    try await cluster.awaitRestore(incarnation: incarnation + 1)
                    #expect(try await cluster.pairs() == expected)
                    // The lease that the first restore revoked was not in the data again.
                    #expect(try cluster.field("restore", "revokedLeases") as? Int == 0)
                }
                let listed = try await cluster.operatorCommand("backup", "list", "quickstart")
                #expect(listed.errors.contains("restore data-loss-3 from revision"))
                await cluster.stop()
            }
        }
    }
}

extension RunningCluster {
    fileprivate func field(_ path: String...) throws -> Any? {
        path.reduce(try status() as Any?) { ($0 as? [String: Any])?[$1] }
    }

    fileprivate func editSpec(_ verb: String, _ option: String) async throws {
        try await accepting {
            let outcome = try await operatorCommand(verb, "quickstart", option)
            try #require(outcome.status == 0, "\(outcome.errors)")
        }
    }

    fileprivate func promote() async throws {
        try await edit(replacing: "cluster: quickstart", with: "cluster: quickstart, promote: true")
        try await waitUntilServing()
    }

    /// Whether a job of the operator runs. A job continues while the operator is suspended.
    fileprivate var hasJob: Bool {
        fileNames(in: "/proc").compactMap { Int32($0) }.contains { pid in
            guard pid != controller.pid, let bytes = try? readFile("/proc/\(pid)/cmdline") else {
                return false
            }
            let command = String(decoding: bytes, as: UTF8.self)
            return command.contains("--state-dir") && command.contains(stateDirectory)
        }
    }

    /// The numbers of the keys that `putAndDelete` has left.
    fileprivate func numbers(under prefix: String) async throws -> [Int] {
        let output = try await etcdctl("get", prefix, "--prefix", "--keys-only")
        return output.split(separator: "\n").compactMap { Int($0.dropFirst(prefix.count)) }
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

    /// Puts a numbered key and deletes the one before, until a request fails. Returns the last
    /// numbers that were acknowledged.
    fileprivate static func putAndDelete(under prefix: String, at endpoints: String) async -> (
        Int, Int
    ) {
        func write(_ arguments: String...) async -> Bool {
            guard let program = installed("etcdctl") else { return false }
            let all = ["--endpoints=\(endpoints)"] + arguments
            let outcome = try? await Program.run(program, all, environment: ["ETCDCTL_API": "3"])
            return outcome?.status == 0
        }
        var (put, deleted) = (0, -1)
        while !Task.isCancelled, await write("put", "\(prefix)\(put + 1)", "x") {
            put += 1
            guard await write("del", "\(prefix)\(put - 1)") else { break }
            deleted = put - 1
        }
        return (put, deleted)
    }

    fileprivate func awaitRestore(incarnation: Int) async throws {
        try await eventually("incarnation \(incarnation) serves", within: .seconds(90)) {
            let phase = try field("restore", "phase") as? String
            // Each restore raises the revision by a billion.
            let isLogging =
                try field("backup", "log", "revision") as? Int ?? 0 > (incarnation - 1)
                * 1_000_000_000
            return try status()["incarnation"] as? Int == incarnation && phase == "Done"
                && isLogging
        }
    }

    /// As if the loss had come before the timeline's first backup, which a small database gets at
    /// once.
    fileprivate func loseDataAndFullBackups(in store: String) async throws {
        let timeline = try #require(try field("backup", "timeline") as? String)
        _ = try await operatorCommand("down", "quickstart")
        let files = FileManager.default
        let folder = "\(store)/default/quickstart/\(timeline)"
        for name in try files.contentsOfDirectory(atPath: folder) where name.hasPrefix("full-") {
            try files.removeItem(atPath: "\(folder)/\(name)")
        }
        let members = "\(stateDirectory)/clusters/default/quickstart/members"
        for name in try files.contentsOfDirectory(atPath: members)
        where name.hasPrefix("quickstart-") {
            try files.removeItem(atPath: "\(members)/\(name)/data")
        }
        _ = try await operatorCommand("up", "quickstart")
    }

    fileprivate func awaitData(of source: RunningCluster) async throws {
        let output = try await source.etcdctl("get", "none", "--write-out=json")
        let revision = output.firstMatch(of: /"revision":(\d+)/).flatMap { Int($0.1) }
        try await eventually("the standby has caught up", within: .seconds(60)) {
            try field("standby", "revision") as? Int == revision
        }
    }

    /// Its key is not among the `pairs`.
    fileprivate func takeLock() async throws {
        let lease = try await etcdctl("lease", "grant", "600").split(separator: " ")[1]
        _ = try await etcdctl("put", "lock", "held", "--lease=\(lease)")
    }

    fileprivate func expectLockRevoked() async throws {
        // A restore is done before its member serves.
        let lock = try await firstAnswer("a member serves") { try await etcdctl("get", "lock") }
        #expect(lock == "")
        #expect(try await etcdctl("lease", "list") == "found 0 leases\n")
        #expect(try field("restore", "revokedLeases") as? Int == 1)
    }

    /// All keys with their values, revisions, versions and leases.
    fileprivate func pairs() async throws -> Substring {
        let output = try await etcdctl("get", "/", "--prefix", "--write-out=json")
        return output[try #require(output.firstRange(of: #""kvs""#)).lowerBound...]
    }
}
