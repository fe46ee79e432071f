import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What the operator does while members run a release below the floor (safety rule 41).
@Suite struct FloorTests {
    private func running(_ release: String, _ seen: Observation = Orders.healthy()) -> Observation {
        let launch = MemberLaunchConfig(program: "old", sha256: "old", arguments: [])
        var seen = seen.with(record: { record in
            for index in record.members.indices { record.members[index].launch = launch }
        })
        for index in seen.members.indices { seen.members[index].release = MemberRelease(release) }
        return seen
    }

    /// The members serve in Pods whose agents cannot decode the operator's requests.
    private func inOldPods() -> Observation {
        var seen = running("<0.6.0")
        let absence = UnavailableReason("it is too old", isTransient: false, cause: .podCannotRun)
        for index in seen.members.indices {
            seen.members[index].hasOldAgent = true
            seen.members[index].process = .unreachable
            seen.members[index].directory = .unreachable(absence)
        }
        return seen
    }

    private func idle(_ member: inout MemberObservation) {
        (member.probe, member.receivesClients) = (Probe(.unreachable), false)
    }

    private func report(_ seen: Observation) -> ClusterStatus {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    private func restoring(_ seen: Observation) -> Observation {
        var wanted = ClusterSpec.Restore()
        (wanted.id, wanted.backup) = ("back", "latest")
        var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        (prepared.snapshot, prepared.source) = ("restore/snapshot-1.db", "backup full-1")
        var seen = seen
        (seen.spec.restore, seen.prepared) = (wanted, prepared)
        return seen
    }

    @Test(arguments: [
        ("0.4.0", true), ("0.5.9", true), ("<0.6.0", true), ("0.6.0", false), ("0.10.0", false),
        ("1.0.0", false),
    ])
    func `the floor is 0.6.0`(text: String, isBelow: Bool) throws {
        let release = try #require(MemberRelease(text))
        #expect(release.isBelowFloor == isBelow)
        #expect(release.description == text)
    }

    @Test func `the cluster is Available, and Stalled with both ways out`() throws {
        var seen = running("0.5.0")
        let stall = try #require(report(seen).condition(.stalled))
        #expect(report(seen).condition(.available)?.status == .true)
        #expect(stall.reason == "ReleaseTooOld")
        #expect(plan(seen).reason.hasPrefix("orders-0, orders-1, orders-2 run a release before"))
        let step = "go back to release 0.6.0 of the operator and "
        #expect(stall.message.contains(step + "run `etcd-operator rollout restart orders`"))
        #expect(stall.message.contains("restore a snapshot file or a member's data directory"))
        (seen.spec.image, seen.spec.backup.store.folder) = ("old", "/backups")
        #expect(plan(seen).reason.contains(step + "update spec.image"))
        #expect(plan(seen).reason.contains("restore this one's backups, a snapshot file"))
    }

    @Test(arguments: ["restart", "scale", "authenticate", "restore", "replace", "recover"])
    func `nothing changes that would at the floor`(change: String) {
        func changed(_ release: String) -> Observation {
            var seen = running(release)
            switch change {
            case "restart": seen.spec.restartedAt = "now"
            case "scale": seen.spec.replicas = 5
            case "authenticate":
                (seen.spec.auth.enabled, seen.auth) = (true, AuthObservation(isEnabled: false))
            case "restore": seen = restoring(seen)
            case "replace": seen = seen.lost(2)
            default:
                seen = seen.lost(1).lost(2).with(0) { $0.probe.verdict = .noLeader }
                (seen.memberList, seen.quorumLostSince) = (nil, .zero)
            }
            return seen
        }
        #expect(!plan(changed("0.6.0")).steps.isEmpty)
        let held = plan(changed("0.5.0"))
        #expect(held.steps.isEmpty && held.blockedBy == .releaseTooOld)
    }

    @Test func `backups go on, but users are not changed`() {
        let seen = running("0.5.0")
        #expect(seen.obstacle(to: .backups) == nil)
        #expect(seen.obstacle(to: .users)?.reason == .releaseTooOld)
    }

    @Test func `a restore is refused for good, also after the old members have gone`() {
        let seen = restoring(running("0.5.0"))
        #expect(plan(seen).reason.contains("will never run restore back"))
        let facts = plan(seen).facts
        let later = plan(running("0.6.0", seen).with(record: { $0.apply(facts) }))
        #expect(later.steps.isEmpty)
        #expect(later.notes.contains { $0.message.contains("set a new spec.restore.id") })
        #expect(report(seen).floorRefusal == plan(seen).reason)
        #expect(report(running("0.6.0")).floorRefusal == nil)
    }

    @Test func `a requested replacement is refused with the step, whatever else is pending`() throws
    {
        var seen = try #require(running("0.5.0").requestingReplacement(of: "orders-1"))
        seen.spec.replicas = 5
        #expect(plan(seen).replacement?.refusal?.hasSuffix(plan(seen).reason) == true)
    }

    @Test func `rollout status ends with the step`() throws {
        let seen = running("0.5.0")
        var current = report(seen)
        current.observedGeneration = seen.known.accepted.metadata.generation
        let stall = try #require(current.condition(.stalled))
        #expect(RolloutProgress(seen.known, current, isCurrent: true) == .stalled(stall.message))
    }

    @Test func `a member that has stopped is started, and the cluster can be stopped`() {
        var seen = running("0.5.0")
        let exited = seen.with(1) { ($0.process, $0.probe) = (.none, Probe(.exited)) }
        #expect(plan(exited).steps == [.start(member: "orders-1", as: .existing)])
        seen.spec.replicas = 0
        #expect(plan(seen).steps == [.stop(members: ["orders-1", "orders-2"])])
    }

    @Test func `an old member that has lost its data holds nothing up`() {
        let seen = running("0.6.0").lost(2)
        let mixed = seen.with(2) { $0.release = .unreported }
        #expect(!plan(mixed).steps.isEmpty && plan(mixed).steps == plan(seen).steps)
    }

    @Test func `a recovery that has begun goes on`() {
        var recovery = Recovery(why: "restoring", at: Orders.now.wall)
        let seen = restoring(Orders.healthy())
        recovery.restore = seen.prepared
        let switching = seen.with { $0.beginRecovery(recovery, voters: []) }
        let steps = plan(running("0.5.0", switching)).steps
        #expect(!steps.isEmpty && steps == plan(running("0.6.0", switching)).steps)
    }

    @Test func `members that serve in old Pods get no other advice`() {
        #expect(plan(inOldPods()).notes.map(\.reason) == [.releaseTooOld])
    }

    @Test func `an old Pod is renewed only once its member neither responds nor is ready`() {
        let seen = inOldPods()
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .releaseTooOld)
        #expect(plan(seen.with(1) { $0.probe = Probe(.unreachable) }).steps.isEmpty)
        #expect(plan(seen.with(1) { $0.receivesClients = false }).steps.isEmpty)
        #expect(plan(seen.with(1, idle)).steps == [.renewPod(member: "orders-1")])
    }

    @Test func `an old Pod that an update has created is left to the rollback`() {
        let next = MemberLaunchConfig(program: "older", sha256: "older", arguments: [])
        let seen = inOldPods().with(1, idle).with(record: { $0.members[1].next = next })
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a stop renews the old Pods, and the leader's last`() {
        var seen = inOldPods()
        seen.spec.replicas = 0
        #expect(plan(seen).steps == [.renewPod(member: "orders-1")])
    }
}
