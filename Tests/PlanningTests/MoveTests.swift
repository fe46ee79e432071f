import ClusterAPI
import ClusterModel
import Foundation
import Rules
import Testing

/// A member whose Pod could not return is replaced, and its successor joins first.
@Suite struct MoveTests {
    private var moving: Observation {
        var seen = Orders.rollingOut { $0.pod.nodeSelector = ["pool": "b"] }
        seen.strandedMembers = ["orders-0", "orders-1", "orders-2"]
        seen.comparedAt = seen.now.monotonic
        return seen
    }

    /// orders-3 is to replace orders-1, and has found no node for a day.
    private var unplaced: Observation { moving.withSuccessor.unscheduled(3, .makeRoom("orders-1")) }

    private func marked(_ seen: Observation) -> String? {
        for case .markForRemoval(let name, _) in plan(seen).steps { return name }
        return nil
    }

    /// The status once the waits with this reason have run out of time.
    private func report(_ seen: Observation, overdue reason: Reason?) -> ClusterStatus {
        let next = plan(seen)
        var waited: [Wait.Cause: Duration] = [:]
        for wait in next.waits(seen) where wait.cause.reason == reason {
            waited[wait.cause] = wait.deadline
        }
        var found = status(of: seen, plan: next, failure: nil, previous: nil, waited: waited)
        found.observedGeneration = seen.known.accepted.metadata.generation
        return found
    }

    @Test func `a member is kept running while its replacement is added for a new nodeSelector`() {
        var cluster = DryRun(moving)
        let steps = cluster.turn().steps
        #expect(steps == [.allocateMember])
        #expect(cluster.record.member("orders-3")?.predecessor == "orders-2")
    }

    @Test func `no voter is removed while its replacement's Pod is unschedulable`() {
        #expect(plan(unplaced).steps.isEmpty)
        #expect(unplaced.view.rolloutProgress.hasPrefix("0 of 3 members are updated"))
    }

    @Test func `a user may remove a member to free a node for its replacement`() throws {
        var (early, stuck) = (moving, unplaced)
        let id = try #require(stuck.known.members[1].id)
        early.replacement = ReplacementStatus(request: "\(id)/1")
        stuck.replacement = early.replacement
        #expect(plan(early).replacement?.refusal?.contains("not Ready") == true)
        #expect(plan(stuck).replacement?.refusal == nil)
        #expect(marked(stuck) == "orders-1")
    }

    @Test
    func `once its replacement is a voter, a member is removed even if it could keep its node`() {
        #expect(marked(moving.withVotingSuccessor) == "orders-1")
        #expect(marked(Orders.pods().withVotingSuccessor) == "orders-1")
    }

    @Test func `a replacement member is removed again if the placement change is reverted`() {
        var seen = moving.withVotingSuccessor.with { record in
            record.accepted = record.applied
            record.beginRollout(to: record.accepted, program: "old", sha256: "1", trustHash: nil)
            for index in 0..<3 {
                record.members[index].launch = record.wantedLaunch(of: record.members[index])
            }
        }
        seen.spec = seen.known.accepted.spec
        seen.strandedMembers = ["orders-3"]
        #expect(marked(seen) == "orders-3")
    }

    @Test(arguments: [true, false])
    func `any spec edit removes a replacement member whose Pod has not started`(isTransient: Bool) {
        let seen = moving.withSuccessor.unreachable(3, for: .seconds(1), isTransient: isTransient)
        let edited = seen.with(record: { $0.accepted.metadata.generation += 1 })
        #expect(marked(seen) == nil)
        #expect(marked(edited) == "orders-3")
    }

    @Test(arguments: [true, false])
    func `a lost member's replacement uses the old Pod template if the new one fits no node`(
        suitsNoNode: Bool
    ) {
        var seen = moving
        seen.successorSuitsNoNode = suitsNoNode
        var record = seen.known
        record.apply(plan(seen).facts)
        #expect(record.podForNewMembers.nodeSelector == ["pool": "b"])
        record.forget("orders-1")
        #expect(record.podForNewMembers.nodeSelector.isEmpty == suitsNoNode)
    }

    @Test func `a member that is down is not switched to a Pod spec that the API server refuses`() {
        var seen = Orders.rollingOut { $0.pod.serviceAccountName = "late" }
            .unreachable(1, for: .seconds(60), cause: .podCannotRun)
        #expect(plan(seen).steps == [.reconfigure(member: "orders-1", keepsEngine: true)])
        seen.successorRefusal = UnavailableReason("no such account", isTransient: false)
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a drained member is replaced if the spec no longer allows its node`() {
        #expect(marked(moving.unscheduled(1, .uncordon("node2"))) == "orders-1")
    }

    @Test func `members that can stay on their node are updated before a replacement is added`() {
        var seen = moving
        seen.strandedMembers = ["orders-2"]
        #expect(plan(seen).steps == [.update(member: "orders-1")])
    }

    @Test(arguments: [(3, 3), (1, 0)])
    func `a rollout precedes a scale-up, unless it would need an outage`(size: Int, updates: Int) {
        var cluster = DryRun(replicas: size)
        cluster.edit { spec in
            spec.replicas = 5
            spec.settings.snapshotCount = 77
        }
        let before = cluster.settle().prefix { !$0.hasPrefix("allocate") }
        let updated = before.count { $0.hasSuffix("as updated") }
        #expect(updated == updates, "\(before)")
        #expect(cluster.seen.serving.count == 5)
        #expect(cluster.record.rollout == nil && !cluster.losesQuorum)
    }

    @Test
    func `a drained member is replaced only if its Pod fits a node that its volume cannot use`() {
        let seen = Orders.pods().verified
        #expect(marked(seen.unscheduled(2, .uncordon("c"))) == nil)
        #expect(marked(seen.unscheduled(2, .uncordon("c"), isTiedToVolume: true)) == "orders-2")
    }

    @Test
    func `a replacement that stays unschedulable sets Stalled with advice, and stalls the rollout`()
    {
        let seen = unplaced
        let message =
            "orders-3: no node; add a node that fits the Pod, or to remove orders-1 first, run "
            + "`kubectl etcd-operator replace orders-1`"
        let early = report(seen, overdue: nil)
        #expect(early.plan?.blockedBy == nil)
        #expect(RolloutProgress(seen.known, early, isCurrent: true) == .waiting(message))

        let late = report(seen, overdue: .rollingOut)
        let stall = "\(message); see Troubleshooting.md#an-edit-does-not-finish"
        #expect(late.condition(.stalled)?.message == stall)
        #expect(late.plan?.blockedBy == "MemberUnreachable")
        #expect(late.plan?.waitingFor == nil)
        #expect(RolloutProgress(seen.known, late, isCurrent: true) == .stalled(stall))
    }

    @Test func `the advice to replace a member ends once that is requested, unless refused`() throws
    {
        var seen = Orders.pods()
        let id = try #require(seen.known.members[1].id)
        let remedy = Remedy.replace("orders-1")
        #expect(seen.advised("down", remedy).hasSuffix("replace orders-1`"))
        seen.replacement = ReplacementStatus(request: "\(id)/1")
        #expect(seen.advised("down", remedy) == "down")
        #expect(seen.advised("down", .replace("orders-2")) != "down")
        seen.replacement?.refusal = "no quorum"
        #expect(seen.advised("down", remedy) != "down")
    }

    @Test
    func `the status suggests annotating a lost node's member as lost only if quorum is lost`()
        throws
    {
        var seen = Orders.pods()
        let ids = seen.known.members.compactMap { $0.id?.description }
        seen = seen.unscheduled(1, .declareLost("orders-1", id: ids[1]))
        let minority = try #require(report(seen, overdue: .memberUnreachable).condition(.stalled))
        #expect(minority.message.contains("replace orders-1`"))

        seen = seen.unscheduled(2, .declareLost("orders-2", id: ids[2]))
        seen.memberList = nil
        let majority = try #require(report(seen, overdue: .memberUnreachable).condition(.stalled))
        let advice = "add \(ids[1]) to the annotation etcd-operator.dev/lost-members"
        #expect(
            majority.message.hasSuffix(
                "\(advice); see Troubleshooting.md#a-majority-is-unreachable"
            )
        )
    }

    @Test func `a stored rollout with the obsolete replacesMembers field still decodes`()
        throws
    {
        let data = try JSONEncoder().encode(try #require(moving.known.rollout))
        var stored = Data(#"{"replacesMembers":true,"#.utf8)
        stored.append(contentsOf: data.dropFirst())
        let rollout = try JSONDecoder().decode(Rollout.self, from: stored)
        #expect(rollout.target.spec.pod.nodeSelector == ["pool": "b"])
    }
}

extension Observation {
    /// A copy with orders-3 planned as the replacement of orders-1.
    fileprivate var withSuccessor: Observation {
        let slot = ClusterRecord.Slot(member: "orders-3", domain: "orders-peers.default.svc")
        var seen = with(record: { $0.allocateMember(in: slot, replacing: "orders-1") })
        seen.members.append(MemberObservation(name: "orders-3", directory: .gone))
        return seen
    }

    fileprivate var withVotingSuccessor: Observation {
        var joined = withSuccessor.known
        joined.update("orders-3") { member in
            member.id = "f3"
            (member.isVoter, member.launched, member.hasLog) = (true, true, true)
            member.launch = known.members[0].launch
        }
        if let new = joined.wantedLaunch(of: joined.members[3]) { joined.members[3].launch = new }
        var seen = Orders.cluster(joined)
        (seen.spec, seen.strandedMembers) = (spec, strandedMembers)
        return seen.verified
    }

    /// A copy with a member whose Pod has been unschedulable for a day.
    fileprivate func unscheduled(_ index: Int, _ remedy: Remedy, isTiedToVolume: Bool? = nil)
        -> Observation
    {
        var absence = UnavailableReason("no node", isTransient: false, cause: .podCannotRun)
        (absence.awaits, absence.remedy) = (.node, remedy)
        absence.isTiedToVolume = isTiedToVolume
        if case .uncordon = remedy { absence.awaitsUncordon = true }
        return unreachable(index, for: .seconds(86_400))
            .with(index) { $0.directory = .unreachable(absence) }
    }
}
