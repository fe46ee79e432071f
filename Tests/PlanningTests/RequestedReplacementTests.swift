import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct RequestedReplacementTests {
    private func asking(for index: Int, _ observation: Observation) -> Observation {
        var seen = observation
        let id: EtcdMemberID = seen.known.members[index].id ?? ""
        seen.replacement = ReplacementStatus(request: "\(id)/1")
        return seen
    }

    /// The member that the plan marks on request.
    private func marked(_ seen: Observation) -> String? {
        for case .markForRemoval(let name, let departure) in plan(seen).steps
        where departure.isRequested == true {
            return name
        }
        return nil
    }

    private func expectRefusal(_ seen: Observation, _ text: String) {
        let refusal = plan(seen).replacement?.refusal ?? ""
        #expect(refusal.contains(text), "\(refusal)")
        #expect(marked(seen) == nil)
    }

    @Test func `a healthy member is replaced on request once the data hashes match`() {
        let seen = asking(for: 1, Orders.healthy())
        #expect(plan(seen).steps == [.compareHashes])
        #expect(plan(seen).replacement == seen.replacement)
        #expect(marked(seen.verified) == "orders-1")
        #expect(plan(seen.verified).replacement == seen.replacement)
    }

    @Test func `no wait advises a replacement that the gate would refuse`() {
        func advised(_ seen: Observation) -> [String] {
            var held = seen
            held.upkeepNotes = [Note(.degraded, .slowDisk, "its disk is slow", member: "orders-1")]
            return plan(held).waits(held).compactMap(\.remedy.replacedMember)
        }
        // It is healthy, and the cluster would lose its quorum without it.
        #expect(!advised(Orders.healthy().hanging(2, for: .seconds(5))).contains("orders-1"))
        #expect(
            advised(Orders.healthy().verified.hanging(1, for: .seconds(5))).contains("orders-1")
        )
    }

    @Test func `a refused expansion does not block the replacement that it advises`() {
        var seen = asking(for: 1, Orders.healthy().verified)
        seen.upkeepNotes = [Note(.unmet, .expansionRefused, "cannot expand a PVC")]
        #expect(marked(seen) == "orders-1")
        seen.upkeepNotes.append(Note(.unmet, .objectNotApplied, "a Service is missing"))
        expectRefusal(seen, "a Service is missing")
    }

    @Test
    func `a replacement request is refused while a member's directory is at another's path`() {
        var seen = asking(for: 1, Orders.healthy().verified)
        seen.members[2].directory = .misplaced(owner: "orders-1")
        expectRefusal(seen, "another member's directory is at the path of orders-2")
    }

    @Test func `a leader replaced on request transfers leadership, and is not marked as diverged`()
    {
        let seen = asking(for: 0, Orders.healthy().verified)
        guard case .markForRemoval(_, let departure)? = plan(seen).steps.first else {
            Issue.record("the leader was not marked")
            return
        }
        #expect(departure.isFinal && !departure.isSuspect)
        let next = seen.with(record: { $0.update("orders-0") { $0.departure = departure } })
        #expect(plan(next).steps.map { $0.kind } == [Step.moveLeader(to: "orders-1").kind])
        #expect(plan(next).replacement?.refusal == nil)
    }

    @Test func `a hung member is replaced on request, but a healthy one is not while it hangs`() {
        let seen = Orders.healthy().verified.hanging(2, for: .seconds(5))
        #expect(marked(asking(for: 2, seen)) == "orders-2")
        expectRefusal(asking(for: 1, seen), "the other voters would have no quorum")
    }

    @Test func `a replacement request is refused while the operator is stopping another voter`() {
        let seen = Orders.voters(5).verified.with(4) { $0.isStopping = true }
        expectRefusal(asking(for: 1, seen), "another voter is restarting")
    }

    @Test func `a replacement request is refused while another member is marked for removal`() {
        let departure = MemberRemoval(.unhealthy, "it hangs", at: Orders.now.wall)
        let seen = Orders.voters(5).verified
            .with(record: { $0.update("orders-4") { $0.departure = departure } })
        expectRefusal(asking(for: 1, seen), "orders-4 must be removed first")
    }

    @Test func `a healthy member is not replaced while the cluster scales`() {
        var seen = asking(for: 1, Orders.healthy().verified)
        seen.spec.replicas = 5
        expectRefusal(seen, "the cluster is not Ready")
    }

    @Test func `replacing the only voter, a paused cluster's member or an unknown ID is refused`() {
        expectRefusal(asking(for: 0, Orders.voters(1)), "it is the only voter")
        var seen = asking(for: 1, Orders.healthy().verified)
        seen.spec.paused = true
        expectRefusal(seen, "spec.paused")
        seen.spec.paused = false
        seen.replacement = ReplacementStatus(request: "orders-1")
        expectRefusal(seen, "no such member")
    }

    @Test
    func `a refused replacement request is reported without changing conditions, and not retried`()
    {
        let alone = asking(for: 0, Orders.voters(1))
        let shown = status(of: alone, plan: plan(alone), failure: nil, previous: nil)
        #expect(shown.replacement?.refusal != nil)
        let unasked = Orders.voters(1)
        let before = status(of: unasked, plan: plan(unasked), failure: nil, previous: nil)
        #expect(shown.conditions == before.conditions)

        var seen = asking(for: 1, Orders.healthy().verified)
        seen.replacement?.refusal = "earlier"
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).replacement?.refusal == "earlier")
    }
}
