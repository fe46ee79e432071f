import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Corrupt data is not copied to a new voter, and sound data is not removed in its favor.
@Suite struct DataCheckTests {
    /// Two voters, of which orders-0 leads, and the learner orders-2, healthy for five seconds.
    private var joined: Observation {
        var seen = Orders.voters(2, learner: true)
        seen.spec.replicas = 3
        return seen.with(2) { $0.servingSince = Orders.now.monotonic - .seconds(5) }
    }

    @Test func `voters' data hashes are compared before a learner is added`() {
        var seen = Orders.joining()
        seen.memberList?.entries.removeLast()
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [comparison(30, [7, 7, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [comparison(1, [7, 7, 7])]
        #expect(plan(seen).steps == [.addLearner(member: "orders-3")])
    }

    @Test func `voters' data hashes are compared again before a learner is promoted`() {
        var seen = joined
        seen.comparisons = [comparison(6, [7, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [comparison(1, [7, 7])]
        #expect(plan(seen).steps == [.promote(member: "orders-2")])
    }

    @Test func `a learner is not promoted to break a tie between two voters' hashes`() {
        var seen = joined
        seen.comparisons = [comparison(3, [8, 7]), comparison(1, [8, 7])]
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .dataDiverged)
    }

    @Test func `no learner is promoted while a voter with different data awaits replacement`() {
        var seen = Orders.voters(3, learner: true).with { record in
            record.allocateMember(in: Orders.slot(9))
            record.update("orders-4") { member in
                member.isVoter = true
                member.departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
            }
            record.forget("orders-4")
        }
        seen.spec.replicas = 4
        seen.comparisons = [comparison(3, [8, 7, 7]), comparison(1, [8, 7, 7])]
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.contains { $0.message.hasPrefix("not promoting orders-3") })
    }

    @Test
    func `with hash checks on, promoting a learner needs a voter's hash to match the leader's`() {
        var seen = Orders.voters(3, learner: true)
        seen.spec.replicas = 4
        seen.comparisons = [comparison(1, [0, 7, 7])]
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.contains { $0.reason == .dataUncompared })
        seen.comparisons = [comparison(3, [0, 7, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        seen.spec.maintenance.hashCheck = .zero
        #expect(plan(seen).steps == [.promote(member: "orders-3")])
        seen.spec.maintenance.hashCheck = .seconds(600)
        seen.comparisons = [comparison(1, [7, 7, 0])]
        #expect(plan(seen).steps == [.promote(member: "orders-3")])
    }

    @Test func `voters' data hashes are compared before a voter with data is removed`() {
        var pair = Orders.voters(2)
        pair.spec.replicas = 1
        let hung = Orders.healthy().hanging(2, for: .seconds(900), restarted: true)
        for seen in [pair, hung] {
            #expect(plan(seen).steps == [.compareHashes])
            #expect(plan(seen.verified).steps.map(\.kind) == ["MarkForRemoval"])
        }
        #expect(plan(Orders.healthy().lost(2)).steps.map(\.kind) == ["MarkForRemoval"])
    }

    @Test func `voters' data hashes are compared after a member restarts`() {
        var seen = Orders.healthy()
        seen.comparedAt = seen.now.monotonic - .seconds(20)
        #expect(plan(seen).steps.isEmpty)
        seen = seen.with(1) { $0.process = .running(processID: 8, since: .seconds(990)) }
        #expect(plan(seen).steps == [.compareHashes])
    }

    @Test func `hashes are compared again if a member restarted during the comparison`() {
        var seen = Orders.healthy()
        let started = seen.now.monotonic - .seconds(10)
        seen = seen.with(1) { $0.process = .running(processID: 8, since: started) }
        seen.comparisons = [comparison(5, [7, 7, 7])]
        seen.comparedAt = seen.comparisons[0].at
        #expect(plan(seen).steps.isEmpty)
        seen.comparisons[0].began = started - .seconds(1)
        #expect(plan(seen).steps == [.compareHashes])
    }

    @Test func `a hash comparison that missed a voter is repeated once`() {
        var seen = Orders.healthy()
        seen.comparedAt = seen.now.monotonic - .seconds(1)
        seen.comparisons = [comparison(60, [7, 7, 7]), comparison(1, [7, 0, 7])]
        #expect(plan(seen).steps.isEmpty)
        seen.comparisons = [comparison(60, [7, 7, 7]), comparison(3, [7, 0, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        for repeated in [comparison(3, [7, 0, 7]), comparison(3, [7, 7, 7])] {
            seen.comparisons = [comparison(6, [7, 0, 7]), repeated]
            #expect(plan(seen).steps.isEmpty)
        }
    }

    @Test func `a hash comparison that took minutes still lets a learner be promoted`() {
        // The learner's probation restarted when the comparison ended.
        var seen = joined
        seen.comparisons = [comparison(6, [7, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        seen.members[2].firstServingAt = seen.now.monotonic - .seconds(300)
        #expect(plan(seen).steps == [.promote(member: "orders-2")])
    }

    @Test
    func `a learner is promoted only once it has caught up and been healthy for three seconds`() {
        func steps(healthyFor seconds: Int, applied: UInt64) -> [Step] {
            var seen = joined.verified
            for index in 0..<2 { seen.members[index].probe.appliedIndex = 1_000_000 }
            seen.members[2].probe.appliedIndex = applied
            seen.members[2].servingSince = seen.now.monotonic - .seconds(seconds)
            return plan(seen).steps
        }
        #expect(steps(healthyFor: 3, applied: 999_900) == [.promote(member: "orders-2")])
        #expect(steps(healthyFor: 2, applied: 1_000_000).isEmpty)
        #expect(steps(healthyFor: 60, applied: 950_000).isEmpty)
    }
}
