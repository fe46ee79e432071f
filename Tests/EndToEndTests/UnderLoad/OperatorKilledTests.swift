import Foundation
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test(.nightly)
    func `killing the operator during repairs and scaling loses no write and repeats no step`()
        async throws
    {
        try await LoadedCluster.each(Kind.firstOrAll([.ours, .v3_4])) { loaded in
            var random = (Seed.batch(1).first ?? Seed(1)).generator()
            let kills = 50
            for round in 0..<kills {
                switch round {
                case kills / 5: try loaded.kill("quickstart-0")
                case kills * 2 / 5: try loaded.wipe("quickstart-1")
                case kills * 3 / 5:
                    // The operator may be killed before it has read the edit.
                    let text = try loaded.cluster.specText
                    try loaded.cluster.saveSpec(text.replacing("replicas: 3", with: "replicas: 4"))
                case kills * 4 / 5:
                    for member in loaded.cluster.members() where member.name == "quickstart-2" {
                        kill(member.pid, SIGKILL)
                    }
                default: break
                }
                try await loaded.replaceOperator(afterWrites: random.within(1...150))
            }
            let names = try await loaded.settle(with: 4)
            #expect(names.prefix(2) == ["quickstart-0", "quickstart-2"])
            #expect(loaded.cluster.members().map(\.name) == names, "and nobody else")
            let list = try await loaded.cluster.etcdctl("member", "list")
            #expect(list.split(separator: "\n").count == 4)
            // Two members joined: the wiped one's replacement and the fourth. A learner that was
            // about to start when the operator was killed may have been replaced too, which loses
            // no data.
            let last = names.compactMap { Int($0.dropFirst("quickstart-".count)) }.max() ?? 0
            let spoilt = last - 4
            #expect((0...2).contains(spoilt))
            try loaded.checkJournal(spoilt: spoilt)
        }
    }

    /// Random kills mostly hit an idle operator, so these follow each change of its record.
    /// Safety rule 4: new cluster ID.
    @Test func `quorum recovery completes although the operator keeps being killed`() async throws {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all)) { loaded in
            try await loaded.destroyLeaderAndFollower()
            // Only this operator has seen the files deleted.
            try await eventually("both deletions are recorded") {
                let text = String(
                    decoding: try readFile("\(loaded.folder)/cluster.json"),
                    as: UTF8.self
                )
                return text.ranges(of: "\"isSeenDeleted\"").count == 2
            }
            var record = ""
            var kills = 0
            repeat {
                record = try await loaded.record(otherThan: record)
                try await loaded.replaceOperator()
                if record.contains("\"recovery\"") { kills += 1 }
            } while record.contains("\"recovery\"") || !record.contains("\"quickstart-3\"")
            #expect(kills > 0, "the recovery went by unseen")
            try await eventually("the status tells of the new cluster") {
                try loaded.memberNames().first == "quickstart-3"
            }
            let names = try await loaded.settle(with: 3)
            #expect(names.first == "quickstart-3", "it was built anew once")
            #expect(loaded.cluster.members().map(\.name) == names, "and nobody else runs")
            print("\(loaded.kind): \(kills) operators were killed during the recovery")
        }
    }
}

extension LoadedCluster {
    /// Waits until `cluster.json` differs from `last`, and returns its text.
    fileprivate func record(otherThan last: String) async throws -> String {
        var text = last
        try await eventually("the record changes", within: .seconds(60)) {
            text = String(decoding: try readFile("\(folder)/cluster.json"), as: UTF8.self)
            return text != last
        }
        return text
    }

    /// One learner at a time, no member added or removed twice, and no reused ID.
    fileprivate func checkJournal(spoilt: Int) throws {
        var added: [String] = []
        var removed: [String] = []
        var enlisted = 0
        for line in try journal() where line["result"] as? String == "done" {
            let kind = line["kind"] as? String
            let before = line["before"] as? String ?? ""
            let after = line["after"] as? String ?? ""
            let learners = before.components(separatedBy: "(learner)").count - 1
            #expect(learners <= 1, "\(line)")
            if kind == "AddLearner" {
                #expect(learners == 0, "\(line)")
                // The target is the member's name. Its ID is only in `after`, as the first word.
                let id = String(after.prefix { $0 != " " })
                #expect(UInt64(id, radix: 16) != nil, "\(line)")
                #expect(!added.contains(id) && !removed.contains(id), "\(line)")
                added.append(id)
            } else if kind == "RemoveMember" {
                let id = try #require(line["target"] as? String)
                #expect(!removed.contains(id), "\(line)")
                removed.append(id)
            } else if kind == "AllocateMember" {
                enlisted += 1
            }
        }
        // The last line before a kill may be missing.
        #expect(enlisted <= 2 + spoilt && added.count <= 2 + spoilt && removed.count <= 1 + spoilt)
        print(
            "journal: \(enlisted) enlisted, \(added.count) added, \(removed.count) removed, "
                + "\(spoilt) spoilt"
        )
    }
}
