import EtcdClient
import EtcdProto
import Foundation
import SwiftProtobuf
import TestKit
import Testing

extension EndToEndTests {
    /// With continuous backup, clusters restore to revisions and times between full backups.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct TimeTravelTests {
        private static let life: Int64 = 1_000_000_000
        private static let store = """
            backup: { store: { file: { path: ../backups } },
                \(RunningCluster.logOnly) }
            """

        @Test
        func `a cluster is restored to a revision, and then to a point in time`() async throws {
            try await LoadedCluster.each([.ours, .v3_5], Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let full: [String: Any] = try await eventually("the status has the full backup") {
                    try loaded.status()["backup"] as? [String: Any] ?? [:]
                } until: {
                    $0["last"] is String
                }
                let base = try #require(full["last"] as? String)
                let start = try #require(full["revision"] as? Int64)
                var revisions: [Int64] = []
                var times: [String] = []
                for number in 0..<4 {
                    revisions.append(try await loaded.put("answer", "\(number)"))
                    // Timestamps have whole seconds, so keep the writes further apart than that.
                    try await loaded.progress()
                    try await Task.sleep(for: .seconds(2))
                    times.append(Date().ISO8601Format())
                }
                let last = try #require(revisions.last)
                try await eventually("all of them are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > last
                }
                // Reading the past needs no restore.
                let (first, second) = ("\(revisions[0])", "\(revisions[1])")
                #expect(try await loaded.look("cat", first, "answer") == "0\n")
                #expect(try await loaded.look("cat", times[2], "answer") == "2\n")
                let changed = try await loaded.look("diff", first, second, "--prefix", "ans")
                #expect(changed == "~ answer\n")
                let third = "\(base)+\(revisions[2] - start)"
                #expect(try await loaded.look("cat", third, "answer") == "2\n")
                let since = try await loaded.look("diff", third, "now", "--prefix", "ans")
                #expect(since == "~ answer\n")
                for goal in [["--time", times[2]], ["--revision", first], ["--to", third]] {
                    let planned = try await loaded.plan(goal)
                    #expect(planned.contains("\nRestorable:   revision "), "\(planned)")
                    // Nothing is left out if the log was read in that very millisecond.
                    let isExact = planned.contains("Observed at:  \(times[2])\n")
                    let told =
                        goal[0] == "--time"
                        ? ["Observed at"] + (isExact ? [] : ["After that"])
                        : ["Written:      between"]
                    for words in told + [
                        "\nSource:", "Users, roles", "(0 in the full backup) will be revoked",
                    ] {
                        #expect(planned.contains(words), "\(planned)")
                    }
                }

                // Only keys with the prefix are rewritten, and the cluster keeps serving.
                _ = try await loaded.put("answer-since", "1")
                let refused = try await loaded.repair("answer-", to: first)
                #expect(refused.status == 4, "\(refused.errors)")
                let planned = try await loaded.repair("ans", to: first, "--plan")
                let totals = "to bring back: 0, to change: 1, to delete: 1\n"
                #expect(
                    planned.output == totals + "~ answer\n- answer-since\n",
                    "\(planned.errors)"
                )
                #expect(try await loaded.answer() == "3\n")
                let repaired = try await loaded.repair("ans", to: first)
                #expect(repaired.output == "restored: 1, deleted: 1\n", "\(repaired.errors)")
                #expect(try await loaded.answer() == "0\n")
                if loaded.kind == .ours { try await Self.repairMany(loaded) }

                try await loaded.restore("--revision", "\(revisions[1])", "--id", "to-a-revision")
                #expect(try await loaded.answer() == "1\n")
                let restored = try #require(try loaded.status()["restore"] as? [String: Any])
                #expect(restored["revision"] as? Int64 == revisions[1])
                try await loaded.progress()
                try await loaded.restore("--time", times[2], "--id", "to-a-moment")
                #expect(try await loaded.answer() == "2\n")
                let status = try #require(try loaded.status()["restore"] as? [String: Any])
                let reached = try #require(status["revision"] as? Int64)
                #expect((revisions[2]..<revisions[3]).contains(reached))
                #expect((status["message"] as? String)?.contains("(observed at ") == true)
                loaded.ledger.forget(reached + 1..<2 * Self.life)

                // A key's log continues through the restores. A write that precedes the new
                // timeline's first backup may be saved by that backup alone.
                try await eventually("the timeline has a backup", within: .seconds(60)) {
                    let backup = try loaded.status()["backup"] as? [String: Any]
                    return backup?["revision"] as? Int64 ?? 0 >= 2 * Self.life
                }
                let latest = try await loaded.put("answer", "last")
                try await eventually("it is saved", within: .seconds(60)) {
                    try loaded.savedRevision() >= latest
                }
                let log = try await loaded.look("log", "answer", "-o", "json").split(
                    separator: "\n"
                )
                #expect(log.first?.contains(#""revision":\#(first),"#) == true, "\(log)")
                #expect(log.last?.contains(#""revision":\#(latest),"#) == true, "\(log)")
            }
        }

        @Test func `deleted keys come back from the log or a file, and later writes stay`()
            async throws
        {
            let fields = Self.store.replacing("flushInterval: 1s", with: "flushInterval: 4s")
            try await LoadedCluster.with(.ours, fields) { loaded in
                func run(_ words: String...) async throws -> String {
                    let outcome = try await Program.run(
                        "\(builtPrograms())/etcd-operator",
                        words + ["--state-dir", loaded.cluster.stateDirectory]
                    )
                    #expect(outcome.status == 0, "\(outcome.errors)")
                    return outcome.output
                }
                func keys() async throws -> String {
                    try await loaded.cluster.etcdctl("get", "app/", "--prefix")
                }
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let file = "\(loaded.cluster.stateDirectory)/saved.db"
                _ = try await loaded.put("app/a", "old")
                let before = try await loaded.put("app/b", "old")
                _ = try await loaded.cluster.etcdctl("del", "app/", "--prefix")
                for key in ["app/b", "app/c"] { _ = try await loaded.put(key, "new") }
                // The command waits for the flush of that revision.
                let undone = try await run(
                    "restore",
                    "quickstart",
                    "--missing-only",
                    "--to=\(before)"
                )
                #expect(undone == "restored: 1, deleted: 0\n")
                #expect(try await keys() == "app/a\nold\napp/b\nnew\napp/c\nnew\n")

                _ = try await run("backup", "export", "quickstart", "\(before)", file)
                #expect(
                    try await run("backup", "verify", file).contains("intact: revision \(before),")
                )
                #expect(try await run("backup", "describe", file).contains(" \(before)\n"))
                let drilled = try await run("backup", "verify", file, "--restore")
                #expect(drilled.hasPrefix("revision \(before) restored"))
                let loadedKeys = try await run(
                    "restore",
                    "quickstart",
                    "--only-prefix=app/",
                    "--from-file=\(file)"
                )
                #expect(loadedKeys == "restored: 1, deleted: 1\n")
                #expect(try await keys() == "app/a\nold\napp/b\nold\n")
            }
        }

        @Test func `a long log of overwrites is restored without its history`() async throws {
            try await LoadedCluster.each([.ours, .v3_5], Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let early = try await loaded.put("answer", "early")
                let busy = PutRequest.with {
                    ($0.key, $0.value) = (Data([1]), Data(count: 1 << 20))
                }
                let client = try loaded.client()
                for _ in 0..<70 { _ = try await client.put(busy) }
                await client.close()
                let late = try await loaded.put("answer", "late")
                let changed = try await loaded.look(
                    "diff",
                    "\(early)",
                    "\(late)",
                    "--prefix",
                    "ans"
                )
                #expect(changed == "~ answer\n")
                try await loaded.restore("--revision", "\(late)", "--id", "compacted")
                #expect(try await loaded.answer() == "late\n")
                let size: Int = try await eventually("the status has the size") {
                    try loaded.status()["dbSize"] as? Int ?? 0
                } until: {
                    $0 > 0
                }
                #expect(size < 16 << 20)
                loaded.ledger.forget(late + 1..<Self.life)
            }
        }

        /// More keys than fit in one transaction, and a leased key, which is skipped.
        private static func repairMany(_ loaded: LoadedCluster) async throws {
            let client = try loaded.client()
            for number in 0..<110 {
                _ = try await client.put(
                    .with {
                        $0.key = Data("many/\(number)".utf8)
                        $0.value = Data("1".utf8)
                    }
                )
            }
            await client.close()
            let granted = try await loaded.cluster.etcdctl("lease", "grant", "600")
            let lease = try #require(granted.split(separator: " ").dropFirst().first)
            _ = try await loaded.cluster.etcdctl("put", "many/lock", "1", "--lease=\(lease)")
            let full = try await loaded.put("answer", "0")
            _ = try await loaded.cluster.etcdctl("del", "many/", "--prefix")
            _ = try await loaded.put("many/7", "since")
            try await eventually("all of them are saved", within: .seconds(60)) {
                try loaded.savedRevision() > full
            }
            let repaired = try await loaded.repair("many/", to: "\(full)")
            let expected = "restored: 110, deleted: 0, skipped: 1 with a lease\n"
            #expect(repaired.output == expected, "\(repaired.errors)")
            let names = try await loaded.cluster.etcdctl("get", "many/", "--prefix", "--keys-only")
            #expect(names.split(whereSeparator: \.isNewline).count == 110)

            let other = try await loaded.cluster.etcdctl("lease", "grant", "600")
            let shared = try #require(other.split(separator: " ").dropFirst().first)
            for (key, id) in [("many/lock", lease), ("many/shared", shared), ("neighbor", shared)] {
                _ = try await loaded.cluster.etcdctl("put", key, "1", "--lease=\(id)")
            }
            let advice = "restart the clients that hold"
            let kept = try await loaded.repair("many/", to: "\(full)").errors
            #expect(kept.contains(#"\#(advice) "many/lock", "many/shared""#), "\(kept)")
            let revoked = try await loaded.repair("many/", to: "\(full)", "--revoke-leases").errors
            #expect(revoked.contains(#"\#(advice) "many/shared""#), "\(revoked)")
            #expect(try await loaded.cluster.etcdctl("get", "many/lock") == "")
            #expect(try await loaded.cluster.etcdctl("get", "neighbor") == "neighbor\n1\n")
        }

        @Test
        func `continuous backup uploads at flushSize without waiting for flushInterval`()
            async throws
        {
            let fields = Self.store.replacing(
                "flushInterval: 1s",
                with: "flushInterval: 10m, flushSize: 64Ki"
            )
            try await LoadedCluster.with(.ours, fields) { loaded in
                let large = String(repeating: "x", count: 70_000)
                try await eventually("it is stored", within: .seconds(60)) {
                    _ = try await loaded.put("answer", large)
                    return try loaded.savedRevision() > 0
                }
            }
        }

        /// Safety rule 26: gapless delta log.
        @Test
        func `compacting revisions not yet backed up is reported and triggers a full backup`()
            async throws
        {
            try await LoadedCluster.with(.ours, Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                var last: Int64 = 0
                try await loaded.behindTheOperatorsBack {
                    kill(try loaded.logWriter(), SIGKILL)
                    try await loaded.progress()
                    last = try await loaded.put("answer", "compacted")
                    _ = try await loaded.cluster.etcdctl("compact", "\(last)")
                }
                try await eventually("the gap is told and bridged", within: .seconds(120)) {
                    let backup = try loaded.status()["backup"] as? [String: Any]
                    let log = backup?["log"] as? [String: Any]
                    let isTold = (log?["message"] as? String)?.contains("compacted") == true
                    let revision = backup?["revision"] as? Int64 ?? 0
                    return try isTold && revision >= last && loaded.savedRevision() > last
                }
                #expect(try await loaded.look("cat", "latest", "answer") == "compacted\n")
            }
        }

        @Test
        func `after its writer dies twice at one revision, the delta log goes on from a backup`()
            async throws
        {
            // A writer then holds a few MiB unsaved, as while it receives a large revision.
            let fields = Self.store.replacing("flushInterval: 1s", with: "flushInterval: 10m")
            try await LoadedCluster.with(.ours, fields) { loaded in
                let log = "\(loaded.folder)/backup/log"
                try await eventually("the writer has caught up", within: .seconds(60)) {
                    let names = fileNames(in: log)
                    return names.contains("state.json") && !names.contains("attempts.json")
                }
                var last: Int64 = 0
                try await loaded.behindTheOperatorsBack {
                    kill(try loaded.logWriter(), SIGKILL)
                    try await loaded.put(mebibytes: 5)
                    last = try await loaded.put("answer", "skipped")
                    for count in 1...2 {
                        let state = "--state-dir=\(loaded.cluster.stateDirectory)"
                        let writer = try Program(
                            "\(builtPrograms())/etcd-operator",
                            ["backup", "follow", "quickstart", state]
                        )
                        defer { writer.signal(SIGKILL) }
                        try await eventually("attempt \(count) is noted", within: .seconds(60)) {
                            let note = try? readStatus("\(log)/attempts.json")
                            return note?["count"] as? Int == count
                        }
                        try await Task.sleep(for: .seconds(2))
                        writer.signal(SIGKILL)
                        #expect(try await writer.waitForExit() == 128 + SIGKILL)
                    }
                }
                try await eventually("the gap is reported and bridged", within: .seconds(120)) {
                    let backup = try loaded.status()["backup"] as? [String: Any]
                    let message = (backup?["log"] as? [String: Any])?["message"] as? String ?? ""
                    let revision = backup?["revision"] as? Int64 ?? 0
                    return message.contains("killed twice at revision") && revision >= last
                }
                let later = try await loaded.put("answer", "logged")
                try await loaded.put(mebibytes: 9)
                try await eventually("the log goes on", within: .seconds(60)) {
                    try loaded.savedRevision() >= later
                }
                #expect(try await loaded.look("cat", "\(later)", "answer") == "logged\n")
            }
        }

        /// Safety rule 29: single writer.
        @Test func `continuous backup stops when another operator takes over the backup store`()
            async throws
        {
            try await LoadedCluster.with(.ours, Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let folder = try loaded.storedLife()
                // Simulates an operator on another machine, with a copy of the state directory.
                let epochs = fileNames(in: folder).count { $0.hasPrefix("epoch-") }
                let next = URL(fileURLWithPath: "\(folder)/epoch-\(epochs + 1)")
                try Data("elsewhere".utf8).write(to: next)
                let last = try await loaded.put("answer", "late")
                try await eventually("the other one is told of", within: .seconds(60)) {
                    let backup = try loaded.status()["backup"] as? [String: Any]
                    return "\(backup ?? [:])".contains("another operator has")
                }
                let parts = fileNames(in: folder).filter { $0.hasPrefix("delta-") }
                let ends = parts.compactMap { Int64($0.split(separator: "-")[2]) }
                #expect(!ends.isEmpty && ends.allSatisfy { $0 < last })
            }
        }

        /// Safety rule 32: local spooling.
        @Test
        func `continuous backup buffers on disk, up to a limit, while the backup store is down`()
            async throws
        {
            try await LoadedCluster.with(.ours, Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let store = "\(loaded.cluster.folder.path)/backups"
                let life = try #require(try loaded.storedLife().split(separator: "/").last)
                let log = "\(loaded.folder)/backup/log/\(life)"
                try FileManager.default.moveItem(atPath: store, toPath: store + "-away")
                try Data().write(to: URL(fileURLWithPath: store))
                let last = try await loaded.put("answer", "waiting")
                try await eventually("they wait", within: .seconds(60)) {
                    fileNames(in: log).contains { $0.hasPrefix("delta-") }
                }
                // Fill the queue with a sparse file.
                let none = String(repeating: "0", count: 16)
                let large = "\(log)/delta-\(none)001-\(none)001-1-\(none)-\(none).zst"
                _ = FileManager.default.createFile(atPath: large, contents: nil)
                try #require(unsafe truncate(large, 1 << 30) == 0)
                try await eventually("it is told that there is no room", within: .seconds(120)) {
                    let backup = try loaded.status()["backup"] as? [String: Any]
                    return "\(backup ?? [:])".contains("waiting for upload is full")
                }
                try FileManager.default.removeItem(atPath: large)
                try FileManager.default.removeItem(atPath: store)
                try FileManager.default.moveItem(atPath: store + "-away", toPath: store)
                try await eventually("they are stored", within: .seconds(180)) {
                    try loaded.savedRevision() > last
                }
                #expect(try await loaded.look("cat", "\(last)", "answer") == "waiting\n")
            }
        }

        /// Safety rule 4: new cluster ID.
        @Test
        func `quorum recovery restores from backups the writes that the surviving member missed`()
            async throws
        {
            try await LoadedCluster.with(.ours, Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                let leader = try await loaded.currentLeader()
                let names = LoadedCluster.names(0, 1, 2)
                let survivor = try #require(names.first { $0 != leader })
                var saved: Int64 = 0
                try await loaded.behindTheOperatorsBack {
                    // The survivor misses every write from here on.
                    kill(try loaded.process(of: survivor), SIGSTOP)
                    let last = try await loaded.put("answer", "missed")
                    try await eventually("that is in the store", within: .seconds(60)) {
                        saved = try loaded.savedRevision()
                        return saved > last
                    }
                    try await loaded.end(names)
                    for name in names where name != survivor {
                        try FileManager.default.removeItem(atPath: loaded.data(of: name))
                    }
                }
                try await loaded.waitForEvent("RestoreBegun")
                try await loaded.settle(with: 3)
                #expect(try await loaded.answer() == "missed\n")
                // The writes that had not reached the backup store are lost.
                loaded.ledger.forget(saved + 1..<Self.life)
            }
        }
    }
}

extension LoadedCluster {
    /// The backup store's directory for the cluster's current timeline.
    fileprivate func storedLife() throws -> String {
        let store = "\(cluster.folder.path)/backups/default/quickstart"
        return "\(store)/\(try #require(fileNames(in: store).first { $0.hasSuffix("-1") }))"
    }

    /// The process that writes the delta log.
    fileprivate func logWriter() throws -> Int32 {
        let found = fileNames(in: "/proc").compactMap { Int32($0) }.first { process in
            let line = (try? readFile("/proc/\(process)/cmdline")) ?? []
            let words = line.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
            return words.contains("follow") && words.contains(cluster.stateDirectory)
        }
        return try #require(found)
    }

    /// The last revision in the stored delta log, from the writer's state file. An otherwise
    /// unchanged status can be ten seconds behind.
    func savedRevision() throws -> Int64 {
        let log = try readStatus("\(folder)/backup/log/state.json")
        return log["time"] == nil ? 0 : log["revision"] as? Int64 ?? 0
    }

    /// What `backup VERB` prints of the cluster's past.
    func look(_ verb: String, _ arguments: String...) async throws -> String {
        let outcome = try await Program.run(
            "\(builtPrograms())/etcd-operator",
            ["backup", verb, "quickstart"] + arguments + ["--state-dir", cluster.stateDirectory]
        )
        #expect(outcome.status == 0, "\(outcome.errors)")
        return outcome.output
    }

    /// Restores only the keys with a prefix.
    fileprivate func repair(
        _ prefix: String,
        to revision: String,
        _ options: String...
    ) async throws -> Program.Outcome {
        try await Program.run(
            "\(builtPrograms())/etcd-operator",
            ["restore", "quickstart", "--only-prefix", prefix, "--revision", revision]
                + ["--state-dir", cluster.stateDirectory] + options
        )
    }

    /// What a restore would do.
    fileprivate func plan(_ goal: [String]) async throws -> String {
        let outcome = try await Program.run(
            "\(builtPrograms())/etcd-operator",
            ["restore", "quickstart", "--plan", "--state-dir", cluster.stateDirectory] + goal
        )
        #expect(outcome.status == 0, "\(outcome.errors)")
        return outcome.output
    }

    /// Writes a value of 1 MiB that many times.
    fileprivate func put(mebibytes: Int) async throws {
        var request = PutRequest()
        request.key = Data("large".utf8)
        request.value = Data(count: 1 << 20)
        let client = try client()
        for _ in 0..<mebibytes { _ = try await client.put(request) }
        await client.close()
    }

    /// Returns the revision of the write.
    func put(_ key: String, _ value: String) async throws -> Int64 {
        let answer = try await cluster.etcdctl("put", key, value, "-w", "json")
        let object = try JSONSerialization.jsonObject(with: Data(answer.utf8)) as? [String: Any]
        let header = object?["header"] as? [String: Any]
        return try #require(header?["revision"] as? Int64)
    }
}
