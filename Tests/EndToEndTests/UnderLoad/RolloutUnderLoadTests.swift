import Foundation
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test func `changed settings reach every member, one after the other`() async throws {
        try await LoadedCluster.each(Kind.all) { loaded in
            let names = LoadedCluster.names(0, 1, 2)
            let before = loaded.cluster.members()
            loaded.ledger.forgetWaits()
            try await loaded.edit(
                """
                settings: { snapshotCount: 500, extraArgs: { max-txn-ops: "256" } }
                  storage: { quota: 4Gi }
                """
            )
            try await loaded.rolledOut(
                names,
                ["--snapshot-count=500", "--max-txn-ops=256", "--quota-backend-bytes=4294967296"]
            )
            #expect(Set(loaded.cluster.members()).isDisjoint(with: before))
            try loaded.checkOneAtATime()
            loaded.ledger.expectNoOutage()
        }
    }

    @Test
    func `an unknown flag halts the rollout at one member, which is rolled back`() async throws {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all)) { loaded in
            let before = loaded.cluster.members()
            try await loaded.edit("settings: { extraArgs: { nonsense: \"1\" } }")
            try await loaded.told("RolloutHalted", "nonsense", "0 of 3 members")
            try await eventually("three members serve again") {
                try loaded.status()["readyReplicas"] as? Int == 3
            }
            let after = loaded.cluster.members()
            #expect(Set(after).intersection(before).count == 2)
            for member in after {
                #expect(!loaded.flags(of: member).contains { $0.contains("nonsense") })
            }
            // A restarted member uses the old configuration.
            try loaded.kill("quickstart-0")
            try await loaded.restarted(["quickstart-0"], since: after)
            try await eventually("quickstart-0 serves again") {
                let members = try loaded.status()["members"] as? [[String: Any]] ?? []
                return members.allSatisfy { $0["health"] as? String == "Healthy" }
            }
            #expect(!loaded.flags(of: loaded.cluster.members()[0]).contains("--nonsense=1"))
            try await loaded.edit("")
            try await loaded.settle(as: LoadedCluster.names(0, 1, 2))
            try await eventually("the halted rollout is over") {
                try loaded.status()["phase"] as? String == "Running"
            }
        }
    }

    @Test
    func `a one-member cluster restarts for new settings, but moves address by adding a member`()
        async throws
    {
        try await LoadedCluster.each(Kind.firstOrAll([.ours, .v3_4]), replicas: 1) { loaded in
            let endpoints = try loaded.cluster.endpoints()
            try await loaded.edit("settings: { snapshotCount: 500 }")
            try await loaded.rolledOut(["quickstart-0"], ["--snapshot-count=500"])
            #expect(try loaded.cluster.endpoints() == endpoints)

            let bootstrap = try loaded.journal().count
            try await loaded.move(
                to: "{ address: 127.0.0.2, basePort: \(RunningCluster.nextPort()) }"
            )
            try await loaded.settle(as: ["quickstart-1"])
            let steps = try loaded.journal().dropFirst(bootstrap)
                .filter { $0["result"] as? String == "done" }
                .compactMap { $0["kind"] as? String }
            let removal = try #require(steps.firstIndex(of: "RemoveMember"), "\(steps)")
            let handover = ["AddLearner", "PromoteLearner", "MoveLeader"]
            let interruptions = ["StopMembers", "RestartMember", "UpdateMember"]
            let beforeRemoval = steps[..<removal].filter((handover + interruptions).contains)
            #expect(beforeRemoval == handover, "\(steps)")
        }
    }

    @Test func `a cluster switches between etcd-member and upstream etcd without losing a write`()
        async throws
    {
        try await sideBySide([(Kind.ours, Kind.v3_5), (.v3_5, .ours)]) { from, to in
            _ = try to.program()
            try await LoadedCluster.with(from, compatibility: "3.5") { loaded in
                loaded.ledger.forgetWaits()
                loaded.compatibility = nil
                let endpoints = Set(try loaded.cluster.endpoints())
                try await loaded.edit("", to)
                try await loaded.rolledOut(LoadedCluster.names(4, 5, 6), [])
                #expect(Set(try loaded.cluster.endpoints()) == endpoints)
                for member in loaded.cluster.members() {
                    let isOurs = loaded.flags(of: member).contains {
                        $0.hasPrefix("--compatibility=")
                    }
                    #expect(isOurs == (to == .ours))
                }
                loaded.ledger.expectNoOutage()
            }
        }
    }

    @Test
    func `a cluster moves to a new address and ports by replacing its members`() async throws {
        try await LoadedCluster.each(Kind.firstOrAll([.ours, .v3_5])) { loaded in
            let port = RunningCluster.nextPort()
            loaded.ledger.forgetWaits()
            try await loaded.move(to: "{ address: 127.0.0.2, basePort: \(port) }")
            try await loaded.settle(as: LoadedCluster.names(3, 4, 5))
            let endpoints = try loaded.status()["endpoints"] as? [String] ?? []
            #expect(endpoints.count == 3)
            for endpoint in endpoints {
                let parts = endpoint.split(separator: ":")
                #expect(parts.dropLast().joined(separator: ":") == "http://127.0.0.2")
                #expect((port..<port + 20).contains(Int(parts.last ?? "") ?? 0), "\(endpoint)")
            }
            loaded.ledger.expectNoOutage()
        }
    }

    @Test
    func `members move to separate disks, and a wiped member is replaced on the same disk`()
        async throws
    {
        let disks = try TemporaryDirectory("disks")
        defer { disks.remove() }
        let folders = ["a", "b", "c"].map { "\(disks.path)/\($0)" }
        for folder in folders {
            try FileManager.default.createDirectory(
                atPath: folder,
                withIntermediateDirectories: false
            )
        }
        try await LoadedCluster.with(.ours) { loaded in
            loaded.ledger.forgetWaits()
            try await loaded.edit("storage: { paths: [\(folders.joined(separator: ", "))] }")
            try await loaded.settle(as: LoadedCluster.names(4, 5, 6))
            loaded.ledger.expectNoOutage()
            // The trash keeps the data of the surge's temporary member on its disk.
            let isMember = { (name: String) in LoadedCluster.names(4, 5, 6).contains(name) }
            for folder in folders {
                let homes = fileNames(in: folder)
                #expect(homes.count == 1)
                let names = fileNames(in: "\(folder)/\(homes[0])").filter(isMember)
                #expect(names.count == 1, "one on each")
            }
            let home = "\(folders[0])/\(fileNames(in: folders[0])[0])"
            let lost = try #require(fileNames(in: home).filter(isMember).first)
            try loaded.wipe(lost, at: "\(home)/\(lost)")
            let left = LoadedCluster.names(4, 5, 6, 7).filter { $0 != lost }
            try await loaded.settle(as: left)
            #expect(fileNames(in: home).contains("quickstart-7"), "on the same disk")
        }
    }

    @Test(arguments: [(Kind.v3_4, Kind.v3_5)])
    func `changing the etcd binary in the spec upgrades the members one at a time`(
        from: Kind,
        to: Kind
    ) async throws {
        try await LoadedCluster.with(from) { loaded in
            loaded.ledger.forgetWaits()
            try await loaded.edit("", to)
            try await loaded.waitForEvent("RolledOut")
            try await loaded.rolledOut(LoadedCluster.names(0, 1, 2), [])
            let members = try loaded.status()["members"] as? [[String: Any]] ?? []
            let versions = members.map { $0["version"] as? String ?? "" }
            #expect(versions.allSatisfy { $0.hasPrefix("3.5.") }, "\(versions)")
            try loaded.checkOneAtATime()
            loaded.ledger.expectNoOutage()

            // A downgrade is unsupported, so the operator does not attempt it.
            let running = loaded.cluster.members()
            try await loaded.cluster.edit(loaded.spec(with: "", from), rejectedWith: "SpecRejected")
            try await loaded.waitForEvent("SpecRejected")
            for verb in [["validate"], ["plan", "-f"]] {
                let said = try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    verb + [loaded.cluster.spec, "--state-dir", loaded.cluster.stateDirectory]
                )
                #expect(said.status == (verb == ["validate"] ? 1 : 4))
                let text = (said.output + said.errors).split(whereSeparator: \.isWhitespace)
                let refusal = "minor version downgrades are supported only from 3.6 on"
                #expect(text.joined(separator: " ").contains(refusal))
            }
            #expect(loaded.cluster.members() == running)
            // This is the accepted spec, so only the rejection ends.
            try loaded.cluster.saveSpec(loaded.spec(with: "", to))
            try await loaded.settle(as: LoadedCluster.names(0, 1, 2))
        }
    }

    @Test(arguments: Kind.alike)
    func `a longer heartbeat interval and election timeout roll out in two stages`(kind: Kind)
        async throws
    {
        try await LoadedCluster.with(kind) { loaded in
            try await loaded.edit("settings: { heartbeatInterval: 500ms, electionTimeout: 5s }")
            try await loaded.rolledOut(
                LoadedCluster.names(0, 1, 2),
                ["--heartbeat-interval=500", "--election-timeout=5000"]
            )
            let begun = try loaded.journal().filter { $0["kind"] as? String == "BeginRollout" }
            #expect(begun.count == 2, "\(begun)")
            try loaded.checkOneAtATime()
        }
    }

    @Test(.nightly, arguments: Kind.alike)
    func `a rollout completes although the operator is killed repeatedly`(kind: Kind) async throws {
        var random = (Seed.batch(1).first ?? Seed(1)).generator()
        try await LoadedCluster.with(kind) { loaded in
            // The operator may be killed before it has read the edit.
            try loaded.cluster.saveSpec(loaded.spec(with: "settings: { snapshotCount: 500 }"))
            for _ in 0..<12 {
                try await loaded.replaceOperator(afterWrites: random.within(1...200))
            }
            try await loaded.rolledOut(LoadedCluster.names(0, 1, 2), ["--snapshot-count=500"])
        }
    }
}

extension LoadedCluster {
    /// Waits until exactly these members run with these flags, and the operator is idle.
    fileprivate func rolledOut(_ names: [String], _ wanted: [String]) async throws {
        try await eventually("\(names) run with \(wanted)", within: .seconds(120)) {
            let members = self.cluster.members()
            guard members.map(\.name) == names, try self.status()["phase"] as? String == "Running"
            else { return false }
            return members.allSatisfy { Set(wanted).isSubset(of: self.flags(of: $0)) }
        }
        try await settle(as: names)
    }

    fileprivate func flags(of member: RunningCluster.MemberProcess) -> [String] {
        let bytes = (try? readFile("/proc/\(member.pid)/cmdline")) ?? []
        return bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }

    /// A rollout stops a member only after the previous one was found healthy.
    fileprivate func checkOneAtATime() throws {
        var open: String?
        var count = 0
        for line in try journal() where line["result"] as? String == "done" {
            let kind = line["kind"] as? String
            let target = line["target"] as? String
            if kind == "UpdateMember" {
                #expect(open == nil && target != nil, "\(line)")
                open = target
                count += 1
            } else if kind == "MarkUpdated" {
                #expect(open != nil && open == target, "\(line)")
                open = nil
            }
        }
        #expect(open == nil && count >= 3)
    }
}
