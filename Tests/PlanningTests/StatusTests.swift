import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct StatusTests {
    @Test func `availability is Unknown when every member denies the operator access`() {
        var seen = Orders.healthy()
        for index in 0..<3 { seen = seen.with(index) { $0.probe = Probe(.denied) } }
        seen.memberList = nil
        let told = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        for kind in [Condition.Kind.quorumHealthy, .available] {
            #expect(told.condition(kind)?.status == .unknown)
            #expect(told.condition(kind)?.reason == "Refused")
        }
    }

    @Test
    func `a rollout's message shows the API server's generation, not the operator's own count`() {
        var target = Orders.healthy().known.accepted
        target.metadata.generation = 7
        target.metadata.shownGeneration = 2
        #expect(Step.beginRollout(target).description == "roll out generation 2")
    }

    @Test func `a healthy cluster is ready, available and not degraded`() {
        let seen = Orders.healthy()
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(status.phase == "Running")
        #expect(status.condition(.ready)?.status == .true)
        #expect(status.condition(.available)?.status == .true)
        #expect(status.condition(.degraded)?.status == .false)
        for kind in [Condition.Kind.progressing, .reconciling, .stalled] {
            #expect(status.condition(kind)?.status == .false)
        }
        #expect(status.leader == "orders-0")
        #expect(status.members.map(\.role) == [.leader, .follower, .follower])
        #expect(status.readyReplicas == 3)
        #expect(
            status.endpoints == [
                "http://127.0.0.1:23790", "http://127.0.0.1:23792", "http://127.0.0.1:23794",
            ]
        )
    }

    @Test func `one stopped member of three means Degraded, and two mean not Available`() {
        let one = Orders.healthy().ended(0)
        let first = status(of: one, plan: plan(one), failure: nil, previous: nil)
        #expect(first.condition(.available)?.status == .true)
        #expect(first.condition(.degraded)?.reason == "MembersNotServing")
        let two = one.ended(1)
        let second = status(of: two, plan: plan(two), failure: nil, previous: nil)
        #expect(second.condition(.available)?.status == .false)
        #expect(second.condition(.quorumHealthy)?.status == .false)
    }

    @Test func `a condition's lastTransitionTime changes only when its status does`() {
        let seen = Orders.healthy()
        let first = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        var later = seen
        later.now.wall = Timestamp(seconds: seen.now.wall.seconds + 60)
        let second = status(of: later, plan: plan(later), failure: nil, previous: first)
        #expect(second.condition(.ready)?.lastTransitionTime == seen.now.wall)
        #expect(second.members.map(\.since) == first.members.map(\.since))
        let broken = later.ended(2)
        let third = status(of: broken, plan: plan(broken), failure: nil, previous: second)
        #expect(third.condition(.ready)?.lastTransitionTime == later.now.wall)
        #expect(third.members[2].health == .stopped)
        #expect(third.members[2].since == later.now.wall)
    }

    @Test func `a member that has served before is not reported as starting`() {
        func health(hasServed: Bool, for lasting: Duration) -> MemberStatus.Health {
            let seen = Orders.healthy().hanging(2, for: lasting)
                .with(2) { $0.hasServed = hasServed }
            return status(of: seen, plan: plan(seen), failure: nil, previous: nil).members[2].health
        }
        #expect(health(hasServed: false, for: .seconds(5)) == .starting)
        #expect(health(hasServed: true, for: .seconds(5)) == .notServing)
        #expect(health(hasServed: true, for: .seconds(100)) == .unhealthy)
    }

    @Test func `a learner does not count as a ready replica`() {
        let seen = Orders.voters(2, learner: true)
        let result = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(result.members.map(\.health) == [.healthy, .healthy, .healthy])
        #expect(result.readyReplicas == 2)
    }

    @Test func `a cluster that rejects puts is degraded and not available`() {
        let seen = Orders.full()
        let result = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        for kind in [Condition.Kind.ready, .available, .degraded] {
            #expect(result.condition(kind)?.reason == "NoSpace")
        }
        #expect(result.condition(.available)?.status == .false)
        #expect(result.condition(.quorumHealthy)?.status == .true)
    }

    @Test func `a failed operator action sets Degraded with the reason StepFailed`() {
        let seen = Orders.healthy().ended(0)
        let status = status(of: seen, plan: plan(seen), failure: "no such program", previous: nil)
        #expect(status.condition(.degraded)?.reason == "StepFailed")
        #expect(status.plan?.reason == "no such program")
    }

    @Test func `SpecMissing under deletionPolicy Delete says whether the cluster will be deleted`()
    {
        var seen = Orders.healthy()
        seen.spec.deletionPolicy = .delete
        seen.missing = SpecMissing(lasting: .zero, sourceReadable: true, vanishedTogether: 1)
        let due = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(due.condition(.specMissing)?.message.contains("10 minutes") == true)
        seen.missing?.sourceReadable = false
        let held = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(held.condition(.specMissing)?.message.contains("members keep running") == true)
    }

    @Test func `an unreachable spec directory sets SpecMissing to Unknown`() {
        var seen = Orders.healthy()
        seen.outOfReach = "/specs: it is not there"
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(status.condition(.specMissing)?.status == .unknown)
        #expect(status.condition(.specMissing)?.reason == "OutOfReach")
        #expect(status.condition(.specMissing)?.message.contains("/specs: it is not there") == true)
        #expect(status.condition(.ready)?.status == .true)
    }

    @Test func `a vanished spec sets SpecMissing, and the cluster stays Ready`() {
        var seen = Orders.healthy()
        seen.missing = SpecMissing(lasting: .zero, sourceReadable: true, vanishedTogether: 1)
        let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(status.condition(.specMissing)?.status == .true)
        #expect(status.condition(.ready)?.status == .true)
    }
}
