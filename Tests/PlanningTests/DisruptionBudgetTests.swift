import ClusterAPI
import ClusterModel
import Rules
import TestKit
import Testing

/// A rule cannot get a disruptive step past the gate, whatever it proposes.
@Suite struct DisruptionBudgetTests {
    /// Every disruptive step, aimed at orders-1, which is a healthy follower in these tests.
    private static let disruptions: [Step] = [
        .stop(members: ["orders-1"]), .discard, .restart(member: "orders-1"),
        .moveLeader(to: "orders-1"), .remove(id: Orders.healthy().known.members[1].id ?? ""),
        .trash(member: "orders-1"), .defragment(member: "orders-1"), .update(member: "orders-1"),
        .rollBack(member: "orders-1", why: "test"), .correctSettings(member: "orders-1"),
    ]

    /// The plan of a planner whose only rule proposes these steps without checking anything.
    private func plan(proposing steps: [Step], _ seen: Observation) -> Plan {
        let proposed = Plan(steps: steps, reason: "test", phase: .running, recheckAfter: .zero)
        return Planner(rules: [{ _, _ in [Proposal(proposed)] }]).plan(seen)
    }

    @Test(.inRelease) func `the disruption budget tests cover every kind of disruptive step`() {
        var kinds: Set<String> = []
        var generator = Seed(1).generator()
        for _ in 0..<20_000 {
            let steps = Rules.plan(RandomObservation.make(&generator)).steps
            kinds.formUnion(steps.filter(\.isDisruptive).map(\.kind))
        }
        #expect(kinds.subtracting(Self.disruptions.map(\.kind)).isEmpty)
        #expect(Self.disruptions.allSatisfy { $0.isDisruptive })
    }

    @Test(arguments: disruptions)
    func `no disruptive step is planned while another voter is restarting`(step: Step) {
        let five = Orders.voters(5).with(4) { $0.isStopping = true }
        // A rollback of a member with a bad configuration needs only the others' quorum.
        let expected = step.kind == "RollBackMember" ? [step] : []
        #expect(plan(proposing: [step], five).steps == expected)
    }

    @Test(arguments: disruptions)
    func `no step is planned that would stop or remove a voter that the quorum needs`(step: Step) {
        let seen = Orders.healthy().hanging(2, for: .seconds(600))
        // A leadership transfer leaves every member running.
        let expected = step.kind == "MoveLeader" ? [step] : []
        #expect(plan(proposing: [step], seen).steps == expected)
    }

    @Test(arguments: disruptions)
    func `no disruptive step is planned while etcd's member list is unavailable`(step: Step) {
        var seen = Orders.healthy()
        seen.memberList = nil
        #expect(plan(proposing: [step], seen).steps.isEmpty)
    }

    @Test func `a healthy cluster allows one disruption, but not two in one plan`() {
        let steps: [Step] = [.restart(member: "orders-1"), .restart(member: "orders-2")]
        #expect(plan(proposing: [steps[0]], Orders.healthy()).steps == [steps[0]])
        #expect(plan(proposing: steps, Orders.healthy()).steps.isEmpty)
    }

    @Test func `a member that is not marked for removal is not removed, stopped or trashed`() {
        let kinds = ["StopMembers", "RemoveMember", "TrashMember", "TrashCluster"]
        for step in Self.disruptions where kinds.contains(step.kind) {
            #expect(plan(proposing: [step], Orders.healthy()).steps.isEmpty, "\(step)")
        }
    }

    @Test func `the down command stops the members even though that loses quorum`() {
        let stop = Step.stop(members: ["orders-1", "orders-2"])
        #expect(plan(proposing: [stop], Orders.healthy().with { $0.want(.down) }).steps == [stop])
    }

    @Test func `a step that the disruption budget refuses is reported with the reason`() {
        let seen = Orders.healthy().hanging(2, for: .seconds(600))
        let notes = plan(proposing: [.restart(member: "orders-1")], seen).notes
        #expect(notes.map(\.reason) == [.memberUnhealthy])
        #expect(notes.first?.message.hasSuffix("other voters are not a healthy quorum") == true)
    }
}
