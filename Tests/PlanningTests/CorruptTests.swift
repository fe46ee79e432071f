import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Members whose data differs, and how they are identified.
@Suite struct CorruptTests {
    @Test func `rule 19: a CORRUPT alarm alone selects no member for replacement`() {
        var seen = Orders.healthy()
        seen.alarms = [Alarm(.corrupt, memberID: seen.known.members[1].id ?? "")]
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [comparison(5, [7, 7, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [comparison(5, [7, 7, 7]), comparison(1, [7, 7, 7])]
        #expect(plan(seen).steps == [.disarm(seen.alarms)])
    }

    @Test func `rule 19: hashes that matched before a CORRUPT alarm do not disarm it`() {
        var seen = Orders.healthy()
        seen.comparisons = [comparison(9, [7, 7, 7]), comparison(5, [7, 7, 7])]
        seen.alarms = [Alarm(.corrupt, memberID: "0")]
        for secondsAgo in [1, 7] {
            seen.alarmedAt = seen.now.monotonic - .seconds(secondsAgo)
            #expect(plan(seen).steps == [.compareHashes])
        }
    }

    @Test func `rule 19: a member whose hash differs from the majority's twice is replaced`() {
        var seen = Orders.healthy()
        seen.comparisons = [comparison(5, [7, 8, 7])]
        #expect(plan(seen).steps == [.compareHashes])
        seen.comparisons = [comparison(5, [7, 8, 7]), comparison(1, [7, 8, 7])]
        #expect(plan(seen).steps.map(\.description) == ["mark orders-1 for removal"])
        // A different member differs the second time, so a third comparison is made.
        seen.comparisons = [comparison(5, [7, 8, 7]), comparison(1, [8, 7, 7])]
        #expect(plan(seen).steps == [.compareHashes])
    }

    @Test
    func `rule 19: a member that missed writes has diverged only if a majority's hashes match`() {
        func verdict(_ hashes: [UInt32]) -> HashComparison.Verdict {
            var found = comparison(1, hashes)
            found.behind = ["orders-2"]
            return found.verdict(voters: ["orders-0", "orders-1", "orders-2"])
        }
        #expect(verdict([7, 7, 0]) == .minority(["orders-2"]))
        #expect(verdict([7, 0, 0]) == .undecided(["orders-1"]))
        #expect(verdict([7, 8, 0]) == .split)
    }

    @Test func `rule 19: no member is replaced when a majority lacks the latest writes`() {
        func seen(short: Set<String>) -> Observation {
            var seen = Orders.healthy()
            seen.comparisons = [comparison(5, [7, 7, 7]), comparison(1, [7, 7, 7])]
            for index in 0..<2 { seen.comparisons[index].shortOfNewest = short }
            return seen
        }
        let two = plan(seen(short: ["orders-0", "orders-2"]))
        #expect(two.steps.isEmpty && two.blockedBy == .dataDiverged)
        #expect(two.reason.contains("missing from orders-0, orders-2"))
        // The next comparison decides, at a revision that the other two have.
        #expect(plan(seen(short: ["orders-0"])).blockedBy == nil)

        var pair = comparison(1, [7, 7])
        pair.shortOfNewest = ["orders-1"]
        #expect(pair.verdict(voters: ["orders-0", "orders-1"]) == .stalled(["orders-1"]))
    }

    @Test
    func `rule 19: a hash tie restarts a hung voter that the cluster record lists as a learner`() {
        var seen = Orders.voters(4).hanging(3, for: .seconds(90)).with { record in
            record.update("orders-3") { $0.isVoter = false }
        }
        seen.comparisons = [comparison(5, [7, 7, 8]), comparison(1, [7, 7, 8])]
        #expect(plan(seen).steps == [.restart(member: "orders-3")])
    }

    @Test func `rule 19: no member is changed when no majority has the same hash`() {
        var seen = Orders.healthy()
        seen.spec.replicas = 5
        seen.comparisons = [comparison(5, [7, 8, 9]), comparison(1, [7, 8, 9])]
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).blockedBy == .dataDiverged)
    }

    @Test func `rule 19: a voter needed to break a hash tie is restarted, and never replaced`() {
        let unheard = [comparison(5, [7, 8, 0]), comparison(1, [7, 8, 0])]
        var seen = Orders.healthy()
        seen.spec.replicas = 5
        seen.comparisons = unheard
        #expect(plan(seen).blockedBy == .dataUncompared)
        seen = Orders.healthy().ended(2)
        seen.comparisons = unheard
        #expect(plan(seen).steps == [.start(member: "orders-2", as: .existing)])
        seen = Orders.healthy().hanging(2, for: .seconds(60))
        seen.comparisons = unheard
        #expect(plan(seen).steps == [.restart(member: "orders-2")])
        // A restart did not help: it is not replaced, but restarted again.
        seen = Orders.healthy().hanging(2, for: .seconds(299), restarted: true)
        seen.comparisons = unheard
        #expect(plan(seen).steps.isEmpty)
        seen = Orders.healthy().hanging(2, for: .seconds(900), restarted: true)
        seen.comparisons = unheard
        #expect(plan(seen).steps == [.restart(member: "orders-2")])
        // A member without data cannot break the tie, and neither could a copy of another.
        seen = Orders.healthy().lost(2)
        seen.comparisons = unheard
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).blockedBy == .dataDiverged)
    }

    @Test func `rule 19: a CORRUPT alarm does not block the restart of an exited or hung voter`() {
        var seen = Orders.healthy().ended(1)
        seen.alarms = [Alarm(.corrupt, memberID: "0")]
        seen.comparisons = [comparison(5, [7, 0, 7]), comparison(1, [7, 0, 7])]
        #expect(plan(seen).steps == [.start(member: "orders-1", as: .existing)])
        seen = Orders.healthy().hanging(1, for: .seconds(60))
        seen.alarms = [Alarm(.corrupt, memberID: "0")]
        seen.comparisons = [comparison(5, [7, 0, 7]), comparison(1, [7, 0, 7])]
        #expect(plan(seen).steps == [.restart(member: "orders-1")])
        #expect(plan(seen).notes.map(\.reason).contains(.dataUncompared))
    }

    @Test func `rule 19: hashes with different compaction revisions are not compared`() {
        let voters = ["orders-0", "orders-1", "orders-2"]
        let mixed = comparison(1, [7, 8, 7], compacted: [1, 2, 1])
        #expect(mixed.verdict(voters: voters) == .unknown)
        #expect(comparison(1, [7, 0, 7]).verdict(voters: voters) == .unknown)
        #expect(comparison(1, [7, 0, 0]).verdict(voters: voters) == .unknown)
        #expect(comparison(1, [7, 8, 7]).verdict(voters: voters) == .minority(["orders-1"]))
    }

    @Test func `rule 19: a hash mismatch is found even if another member compacted differently`() {
        let voters = (0..<5).map { "orders-\($0)" }
        // The result must not depend on the dictionary's order.
        for hash in UInt32(1)...50 {
            let three = comparison(1, [hash, hash + 1, hash + 2], compacted: [1, 1, 2])
            #expect(three.verdict(voters: Array(voters.prefix(3))) == .undecided(["orders-2"]))
            let five = comparison(
                1,
                [hash, hash, hash + 1, hash + 2, hash + 3],
                compacted: [1, 1, 2, 2, 2]
            )
            #expect(five.verdict(voters: voters) == .undecided(["orders-0", "orders-1"]))
        }
    }
}
