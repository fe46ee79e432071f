import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Edits with which members fail to start.
@Suite struct RollBackTests {
    @Test
    func `exited members restart even while a member that is being rolled back cannot be killed`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        while cluster.record.members[2].lastGood == nil { _ = cluster.turn() }
        let seen = cluster.seen.with { record in
            record.update("orders-2") { $0.next = $0.lastGood }
        }.stuck(2).ended(1)
        #expect(plan(seen).steps.first == .start(member: "orders-1", as: .existing))
    }

    @Test func `rule 15: a failure to spawn a process does not roll back the configuration`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        while cluster.record.members[2].lastGood == nil { _ = cluster.turn() }
        func next(afterExitsWith code: Int32) -> [String] {
            var seen = cluster.seen
            for _ in 0..<4 {
                seen = seen.ended(2, .failed(code: code, lastWords: "no space left"), served: false)
            }
            return plan(seen).steps.map(\.description)
        }
        #expect(next(afterExitsWith: 1) == ["roll back orders-2 to its previous configuration"])
        #expect(next(afterExitsWith: -1) != ["roll back orders-2 to its previous configuration"])
    }

    @Test func `a lack of room rolls a member back only if it prevents a conversion`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        while cluster.record.members[2].lastGood == nil { _ = cluster.turn() }
        func isRolledBack(after words: String) -> Bool {
            let seen = (0..<2).reduce(cluster.seen) { seen, _ in
                seen.ended(2, .noSpace(words), served: false)
            }
            return plan(seen).steps.map(\.kind) == ["RollBackMember"]
        }
        #expect(isRolledBack(after: "backend /d: cannot convert the database: it needs 90 MiB"))
        #expect(!isRolledBack(after: "backend /d: commit: No space left on device"))
    }

    @Test func `rule 15: a member that fails to start is rolled back, and no other is updated`() {
        var cluster = DryRun()
        cluster.flaw = { launch in
            launch.arguments.contains("--nonsense=1") ? "flag provided but not defined" : nil
        }
        let before = cluster.record.members.map(\.launch)
        cluster.edit { $0.settings.extraArgs = [.init(name: "nonsense", value: "1")] }
        let done = cluster.settle()
        #expect(done.filter { $0 == "roll back orders-2 to its previous configuration" }.count == 1)
        #expect(!done.contains { $0.contains("orders-1") || $0.contains("orders-0") })
        #expect(cluster.record.members.map(\.launch) == before)
        #expect(cluster.seen.serving.count == 3)
        let halted = plan(cluster.seen)
        #expect(halted.phase == .running && halted.steps.isEmpty)
        #expect(halted.blockedBy == .rolloutHalted)
        let report = status(of: cluster.seen, plan: halted, failure: nil, previous: nil)
        #expect(report.condition(.stalled)?.reason == "RolloutHalted")
        let note = halted.notes.first { $0.reason == .rolloutHalted }
        #expect(note?.message.contains("flag provided but not defined") == true)

        // Reverting the edit needs no restart; correcting it resumes the rollout.
        var back = cluster
        back.edit { $0.settings.extraArgs = [] }
        #expect(
            back.settle() == [
                "roll out generation 2", "complete the rollout",
            ]
        )
        cluster.edit { $0.settings.extraArgs = [.init(name: "max-txn-ops", value: "9")] }
        _ = cluster.settle()
        #expect(cluster.flags("max-txn-ops").allSatisfy { $0 == "--max-txn-ops=9" })
        #expect(cluster.mostAway == 1)
    }

    @Test func `rule 15: a member that hangs after an update is restarted once before a rollback`()
    {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        while cluster.record.members[2].lastGood == nil { _ = cluster.turn() }
        let first = cluster.seen.hanging(2, for: .seconds(60))
        #expect(plan(first).steps == [.restart(member: "orders-2")])
        let second = cluster.seen.hanging(2, for: .seconds(60), restarted: true)
        #expect(
            plan(second).steps.map(\.description) == [
                "roll back orders-2 to its previous configuration"
            ]
        )
    }

    @Test func `rule 15: a rollout does not continue while an updated member's KV hash differs`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        while cluster.record.member("orders-2")?.lastGood == nil { cluster.turn() }
        for _ in 0..<50 where cluster.record.member("orders-2")?.lastGood != nil {
            // It cannot be replaced within the hour either.
            cluster.seen = cluster.seen.with { record in
                guard record.departed.isEmpty else { return }
                record.allocateMember(in: Orders.slot(7))
                record.update("orders-3") {
                    $0.isVoter = true
                    $0.departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
                }
                record.forget("orders-3")
            }
            let now = cluster.seen.now.monotonic
            cluster.seen.comparisons = [2, 0].map { ago in
                var answers: [String: HashComparison.Answer] = [:]
                for (index, name) in ["orders-0", "orders-1", "orders-2"].enumerated() {
                    answers[name] = .init(hash: index == 2 ? 9 : 1, compactRevision: 0)
                }
                return HashComparison(at: now - .seconds(ago), revision: 5, answers: answers)
            }
            cluster.turn()
        }
        #expect(cluster.record.member("orders-2")?.lastGood != nil)
        #expect(
            cluster.record.members.count {
                $0.launch?.arguments.contains("--snapshot-count=77") == true
            } == 1
        )
    }

    /// A single member that moves to other ports, with a flag that no member accepts.
    private func surgeWithBadFlag() -> DryRun {
        var cluster = DryRun(replicas: 1)
        cluster.flaw = { $0.arguments.contains("--nonsense=1") ? "no such flag" : nil }
        cluster.edit { spec in
            spec.network.basePort = 30_000
            spec.settings.extraArgs = [.init(name: "nonsense", value: "1")]
        }
        return cluster
    }

    @Test func `rule 15: a new member that fails to start is removed, and the rollout halts`() {
        var cluster = surgeWithBadFlag()
        let done = cluster.settle()
        #expect(cluster.record.members.map(\.name) == ["orders-0"], "\(done)")
        #expect(cluster.record.rollout?.halted?.contains("orders-3") == true)
        #expect(cluster.mostAway == 0)
        cluster.edit { spec in
            spec.network.basePort = 0
            spec.settings.extraArgs = []
        }
        #expect(
            cluster.settle() == [
                "roll out generation 2", "complete the rollout",
            ]
        )
    }

    @Test
    func `rule 15: a halted rollout of new Raft timeouts stays halted after an unrelated edit`() {
        var cluster = DryRun()
        cluster.flaw = { $0.arguments.contains("--nonsense=1") ? "no such flag" : nil }
        cluster.edit { spec in
            spec.settings.heartbeatInterval = .milliseconds(500)
            spec.settings.electionTimeout = .seconds(5)
            spec.settings.extraArgs = [.init(name: "nonsense", value: "1")]
        }
        let done = cluster.settle()
        #expect(done.count { $0.hasPrefix("roll out") } == 1, "\(done)")
        // Members are replaced over time, until their timeouts are compatible with the spec.
        for member in cluster.record.members {
            cluster.seen = cluster.seen.with { record in
                record.update(member.name) { member in
                    let beat = "--heartbeat-interval=100"
                    member.launch?.arguments.removeAll { $0 == beat }
                }
            }
        }
        cluster.edit { $0.healing.unhealthyAfter = .seconds(50) }
        #expect(cluster.settle().isEmpty)
        #expect(plan(cluster.seen).notes.contains { $0.reason == .rolloutHalted })
    }

    @Test
    func `rule 15: a crash-looping learner times out the rollout even while its process is up`() {
        var cluster = surgeWithBadFlag()
        for _ in 0..<100 where cluster.seen.members.last?.exits.streak ?? 0 < 2 { cluster.turn() }
        let late = cluster.seen.with(1) { member in
            member.process = .running(processID: 7, since: .zero)
            member.hasServed = false
            member.stalledSince = cluster.seen.now.monotonic - .seconds(9000)
        }
        #expect(plan(late).steps.map(\.description) == ["halt the rollout"])
    }

    /// `simulate --world operators --seed 3212`: the previous spec chose the learner's disk.
    @Test
    func `rule 15: a crash-looping learner halts the rollout even if storage.paths has changed`() {
        var cluster = surgeWithBadFlag()
        for _ in 0..<100 where cluster.seen.members.last?.exits.streak ?? 0 < 3 { cluster.turn() }
        let seen = cluster.seen.with { $0.rollout?.target.spec.storage.paths = ["/new"] }
        #expect(seen.known.members.allSatisfy(seen.known.isOutdated))
        #expect(plan(seen).steps.map(\.description) == ["halt the rollout"])
    }

    @Test
    func `a learner's crashes under a bad spec do not halt the rollout of the corrected spec`() {
        var cluster = surgeWithBadFlag()
        for _ in 0..<100 where cluster.seen.members.last?.exits.streak ?? 0 < 3 { cluster.turn() }
        #expect(cluster.seen.members.last?.exits.streak == 3)
        #expect(cluster.record.rollout?.halted == nil)
        cluster.edit {
            $0.settings.extraArgs = []
            $0.settings.snapshotCount = 77
        }
        let done = cluster.settle()
        // At most the earlier rollout halts.
        #expect(done.dropFirst().allSatisfy { !$0.contains("halt") }, "\(done)")
        #expect(cluster.flags("snapshot-count") == ["--snapshot-count=77"], "\(done)")
    }

    @Test
    func `rule 15: a voter's crashes under a bad spec do not halt the corrected spec's rollout`() {
        var cluster = DryRun()
        cluster.flaw = { $0.arguments.contains("--nonsense=1") ? "no such flag" : nil }
        cluster.edit { $0.settings.extraArgs = [.init(name: "nonsense", value: "1")] }
        for _ in 0..<100 where cluster.seen.members[2].exits.streak < 2 { cluster.turn() }
        #expect(cluster.seen.members[2].exits.streak == 2)
        cluster.edit {
            $0.settings.extraArgs = []
            $0.settings.snapshotCount = 77
        }
        let done = cluster.settle()
        #expect(
            done.filter { $0 == "roll back orders-2 to its previous configuration" }.count <= 1,
            "\(done)"
        )
        #expect(cluster.flags("snapshot-count").allSatisfy { $0 == "--snapshot-count=77" })
        #expect(cluster.record.rollout == nil && cluster.mostAway == 1, "\(done)")
    }
}
