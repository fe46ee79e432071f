import Foundation
import TestKit
import Testing

/// Fault injection and inspection for scenarios.
extension LoadedCluster {
    /// `quickstart-0` and so on.
    static func names(_ ordinals: Int...) -> [String] { ordinals.map { "quickstart-\($0)" } }

    var folder: String { "\(cluster.stateDirectory)/clusters/default/quickstart" }

    func kill(_ member: String) throws {
        _ = Glibc.kill(try process(of: member), SIGKILL)
    }

    /// Deletes a member's directory and kills its process, which may exit by itself in between.
    func wipe(_ member: String, at path: String? = nil) throws {
        let pid = try process(of: member)
        try FileManager.default.removeItem(atPath: path ?? data(of: member))
        _ = Glibc.kill(pid, SIGKILL)
    }

    /// The leader in the status, which names none during an election.
    func currentLeader() async throws -> String {
        try await firstAnswer("the status names a leader") { () throws -> String in
            guard let leader = try self.status()["leader"] as? String else {
                throw RunningCluster.Failed("there is no leader")
            }
            return leader
        }
    }

    /// Whether a process listens on this port of 127.0.0.1.
    static func isListening(on port: Int) throws -> Bool {
        let entry = "0100007F:\(String(port, radix: 16, uppercase: true)) 00000000:0000 0A"
        return String(decoding: try readFile("/proc/net/tcp"), as: UTF8.self).contains(entry)
    }

    /// Suspends the operator while `body` runs, so that it cannot restart a stopped member.
    func behindTheOperatorsBack(_ body: () async throws -> Void) async throws {
        let controller = cluster.controller
        controller.signal(SIGSTOP)
        defer { controller.signal(SIGCONT) }
        try await body()
    }

    /// Kills members and waits until they have exited.
    func end(_ members: [String]) async throws {
        for member in members { try kill(member) }
        try await eventually("\(members) have ended") {
            !self.cluster.members().contains { members.contains($0.name) }
        }
    }

    /// Leaves one of the first three members, whose WAL has every acknowledged write.
    func destroyLeaderAndFollower() async throws {
        let leader = try await currentLeader()
        let names = Self.names(0, 1, 2)
        let follower = try #require(names.first { $0 != leader })
        try await behindTheOperatorsBack {
            // From here on whatever is acknowledged is on the leader and the third one.
            Glibc.kill(try process(of: follower), SIGSTOP)
            try await progress()
            try await end([leader, follower])
            for name in [leader, follower] {
                try FileManager.default.removeItem(atPath: data(of: name))
            }
        }
    }

    /// Waits until these members run as new processes and the status shows them, so that no later
    /// wait is satisfied by the status from before.
    func restarted(_ members: [String], since before: [RunningCluster.MemberProcess]) async throws {
        try await eventually("\(members) run again", within: .seconds(60)) {
            let shown = try self.status()["members"] as? [[String: Any]] ?? []
            let pids = shown.compactMap { $0["processID"] as? Int }
            let now = self.cluster.members().filter { pids.contains(Int($0.pid)) }
            return members.allSatisfy { name in
                now.contains { $0.name == name && !before.contains($0) }
            }
        }
    }

    /// Kills the operator, runs `body`, and starts another operator.
    func withoutOperator(_ body: () throws -> Void) async throws {
        cluster.controller.signal(SIGKILL)
        try await cluster.controller.waitForExit()
        try body()
        try cluster.startController()
        try await cluster.waitUntilServing()
    }

    /// Kills and restarts the operator after `count` more acknowledged writes. Some operators die
    /// while observing, others during a change.
    func replaceOperator(afterWrites count: Int) async throws {
        let least = ledger.count + count
        try await eventually("\(count) more writes", within: .seconds(60)) {
            self.ledger.count >= least
        }
        try await replaceOperator()
    }

    /// Kills and restarts the operator now.
    func replaceOperator() async throws {
        cluster.controller.signal(SIGKILL)
        try await cluster.controller.waitForExit()
        try cluster.startController()
    }

    /// Waits until `describe` shows all of these texts.
    func told(_ texts: String...) async throws {
        try await eventually("\(texts) are told", within: .seconds(60)) {
            let outcome = try await self.cluster.operatorCommand("describe", "ec/quickstart")
            return texts.allSatisfy(outcome.output.contains)
        }
    }

    /// The last lines of the operator's log and of each member's.
    func lastWords() -> String {
        let members = fileNames(in: "\(folder)/members").sorted().map { name in
            (name, (try? readFile("\(folder)/members/\(name)/log/member.log")) ?? [])
        }
        let logs = members + [("operator", Array(cluster.controller.errors.utf8))]
        return logs.map { name, bytes in
            let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").suffix(25)
            return "-- \(name)'s log\n" + lines.joined(separator: "\n")
        }.joined(separator: "\n")
    }

    /// The lines of the journal, oldest first.
    func journal() throws -> [[String: Any]] {
        try fileNames(in: folder).filter { $0.hasPrefix("journal.jsonl") }.sorted(by: >)
            .flatMap { try readFile("\(folder)/\($0)").split(separator: 10) }
            // A kill may have truncated the last line.
            .compactMap { try? JSONSerialization.jsonObject(with: Data($0)) as? [String: Any] }
    }
}
