import EtcdProto
import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// `spec.backup.continuous` saves the exact keyspace of every revision, despite faults.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(15)))
    struct PastTests {
        /// How many revisions are checked; `.ci/nightly` checks more.
        private static let count = environment("PAST_REVISIONS").flatMap { Int($0) } ?? 25
        private static let engines: [Kind] = count > 25 ? [.ours, .v3_5] : [.ours]
        private static let store = """
            backup: { store: { file: { path: ../backups } },
                \(RunningCluster.logOnly) }
            """

        @Test(.nightly, arguments: engines, Seed.batch(1))
        func `continuous backup reproduces the exact keys of any revision, despite faults`(
            kind: Kind,
            seed: Seed
        ) async throws {
            try await LoadedCluster.with(kind, Self.store) { loaded in
                try await eventually("changes are saved", within: .seconds(60)) {
                    try loaded.savedRevision() > 0
                }
                var past = RecordedPast(seed: seed.value)
                for trouble in 0..<5 {
                    for _ in 0..<300 { try await past.step(loaded.ledger.endpoints) }
                    try await Self.trouble(trouble, for: loaded, kind)
                }
                for _ in 0..<300 { try await past.step(loaded.ledger.endpoints) }
                try await eventually("all is saved", within: .seconds(90)) {
                    try loaded.savedRevision() >= past.last
                }
                try await Self.check(past, of: loaded, seed)
                try await Self.checkTimes(past, of: loaded, seed)
            }
        }

        private static func trouble(
            _ number: Int,
            for loaded: LoadedCluster,
            _ kind: Kind
        ) async throws {
            switch number {
            case 0: try await loaded.moveLeader()
            case 1: try await loaded.replaceOperator(afterWrites: 10)
            case 2:
                // The backup store is unavailable, so changes queue locally.
                let backups = "\(loaded.cluster.folder.path)/backups"
                try FileManager.default.moveItem(atPath: backups, toPath: backups + ".away")
                try Data().write(to: URL(fileURLWithPath: backups))
                try await loaded.progress()
                try await Task.sleep(for: .seconds(3))
                try FileManager.default.removeItem(atPath: backups)
                try FileManager.default.moveItem(atPath: backups + ".away", toPath: backups)
            case 3 where kind == .ours:
                // Killing etcd 3.5.1 may lose acknowledged writes (etcd-io/etcd#13766).
                try loaded.kill(try await loaded.currentLeader())
            default: _ = try await loaded.cluster.operatorCommand("backup", "create", "quickstart")
            }
        }

        private static func check(
            _ past: RecordedPast,
            of loaded: LoadedCluster,
            _ seed: Seed
        ) async throws {
            let first = try loaded.firstRevision()
            var generator = Generator(seed: seed.value)
            var checked = 0
            while checked < count {
                let revision = Int64(generator.within(Int(first)...Int(past.last)))
                guard let expected = past.keys(at: revision) else { continue }
                let found = try await export("\(revision)", of: loaded)
                #expect(found.revision == revision)
                try #require(found.keys == expected, "at revision \(revision)")
                checked += 1
            }
            print("the past: \(checked) of \(past.last - first + 1) revisions as they were")
        }

        /// A time maps to the last revision known to exist by then (safety rule 24, observed
        /// times).
        private static func checkTimes(
            _ past: RecordedPast,
            of loaded: LoadedCluster,
            _ seed: Seed
        ) async throws {
            let times = past.times(from: try loaded.firstRevision())
            var generator = Generator(seed: seed.value)
            for _ in 0..<count / 5 {
                let seconds = generator.pick(times).timeIntervalSince1970.rounded(.down)
                let time = Date(timeIntervalSince1970: seconds)
                let text = time.ISO8601Format()
                let found = try await export(text, of: loaded)
                // Observations of the cluster are at most a minute apart, and each takes seconds.
                let allowed = past.revisions(
                    from: time.addingTimeInterval(-75),
                    to: time.addingTimeInterval(0.002)
                )
                #expect(allowed.contains(found.revision), "at \(text)")
                guard let expected = past.keys(at: found.revision) else { continue }
                try #require(found.keys == expected, "at \(text), revision \(found.revision)")
            }
        }

        /// Exports a point in time, and returns its revision and keys.
        private static func export(
            _ moment: String,
            of loaded: LoadedCluster
        ) async throws -> (revision: Int64, keys: [Data: KeyValue]) {
            let file = "\(loaded.cluster.folder.path)/past.db"
            let said = try await loaded.look("export", moment, file)
            defer { try? FileManager.default.removeItem(atPath: file) }
            // The output is `exported revision N to FILE`.
            let revision = said.split(separator: " ").dropFirst(2).first.flatMap { Int64($0) }
            return (try #require(revision, "\(said)"), try RecordedPast.keys(inSnapshot: file))
        }
    }
}

extension LoadedCluster {
    /// The oldest restorable revision.
    fileprivate func firstRevision() throws -> Int64 {
        let backup = try status()["backup"] as? [String: Any]
        return try #require((backup?["log"] as? [String: Any])?["first"] as? Int64)
    }

    /// Moves leadership to another member.
    fileprivate func moveLeader() async throws {
        let status = try status()
        let members = try #require(status["members"] as? [[String: Any]])
        let leader = members.first { $0["role"] as? String == "Leader" }
        let other = members.first { $0["role"] as? String == "Follower" }
        _ = try await cluster.etcdctl(
            "move-leader",
            try #require(other?["id"] as? String),
            endpoint: try #require(leader?["clientURL"] as? String)
        )
    }
}
