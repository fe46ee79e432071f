import ClusterAPI
import ClusterModel
import Rules
import Testing

/// A restore gives up at most one follower for the room of its first Pod.
@Suite struct RoomForSeedTests {
    /// A restore whose seed has waited for a node for an hour.
    private func waiting(voters: Int = 3, freedBy: Set<String>? = nil) -> Observation {
        var restore = ClusterSpec.Restore()
        (restore.id, restore.backup) = ("back", "latest")
        var seen = Orders.voters(voters).with { record in
            let launch = MemberLaunchConfig(program: "etcd-member", sha256: "0", arguments: [])
            for index in record.members.indices { record.members[index].launch = launch }
            record.reserveSeed(at: Orders.now.wall.advanced(by: .seconds(-3600)))
        }
        seen.spec.restore = restore
        seen.prepared = PreparedRestore(restore, tried: Orders.now.wall)
        seen.prepared?.snapshot = "restore/snapshot-1.db"
        var absence = UnavailableReason("a Pod: no memory", isTransient: false, cause: .noRoom)
        (absence.awaits, absence.freedBy) = (.node, freedBy)
        seen.seedAbsence = absence
        return seen
    }

    /// `orders-2` was removed for the restore this many seconds ago.
    private func afterRemoval(_ seconds: Int64) -> Observation {
        var seen = waiting().with { record in
            let time = Orders.now.wall.advanced(by: .seconds(-seconds))
            var departure = MemberRemoval(.scaledDown, "room", at: time)
            departure.isForRestore = true
            record.update("orders-2") { $0.departure = departure }
            record.forget("orders-2")
        }
        seen.members.removeLast()
        seen.memberList?.entries.removeLast()
        return seen
    }

    private func marked(_ seen: Observation) -> String? {
        for case .markForRemoval(let name, let departure) in plan(seen).steps
        where departure.isForRestore == true {
            return name
        }
        return nil
    }

    private func stall(_ seen: Observation) -> String? {
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        return report.condition(.stalled).flatMap { $0.status == .true ? $0.message : nil }
    }

    @Test(arguments: [3, 5])
    func `a restore without room removes a follower, and stops no other member`(voters: Int) {
        #expect(marked(waiting(voters: voters)) == "orders-\(voters - 1)")
    }

    @Test(arguments: [1, 2])
    func `a cluster of one or two stops its members to make room`(voters: Int) {
        #expect(plan(waiting(voters: voters)).steps.map(\.kind) == ["BeginRestore"])
    }

    @Test func `the follower is one whose node the new Pod can use`() {
        #expect(marked(waiting(freedBy: ["orders-1"])) == "orders-1")
        let elsewhere = waiting(freedBy: [])
        #expect(plan(elsewhere).steps.isEmpty)
        #expect(stall(elsewhere)?.contains("add a node") == true)
    }

    @Test func `a restore stalls with the ways out if another workload took the room`() throws {
        #expect(plan(afterRemoval(89)).steps.isEmpty && stall(afterRemoval(89)) == nil)
        #expect(plan(afterRemoval(90)).steps.isEmpty)
        let message = try #require(stall(afterRemoval(90)))
        for way in ["orders-2", "add a node", "priorityClassName", "remove spec.restore"] {
            #expect(message.contains(way), "\(message)")
        }
    }

    @Test func `an edit of the Pods brings the follower back, so that the edit can be rolled out`()
    {
        var seen = afterRemoval(90)
        seen.spec.pod.priorityClassName = "high"
        let spec = seen.spec
        seen = seen.with { record in
            record.accepted.spec = spec
            record.beginRollout(to: record.accepted, program: "a", sha256: "", trustHash: nil)
        }
        #expect(plan(seen).steps == [.allocateMember] && stall(seen) == nil)
    }

    @Test func `trying the restore again costs no second follower`() {
        let again = afterRemoval(7200)
        #expect(plan(again).steps.isEmpty && stall(again) != nil)
    }

    @Test func `the follower gets a successor once the restore is withdrawn`() {
        var seen = afterRemoval(90).with { $0.advance(.releaseSeeds) }
        (seen.spec.restore, seen.prepared, seen.seedAbsence) = (nil, nil, nil)
        #expect(plan(seen).steps == [.allocateMember])
    }

    @Test func `a follower that is still listed is kept if the new Pod finds room after all`() {
        var seen = waiting().with { record in
            var departure = MemberRemoval(.scaledDown, "room", at: Orders.now.wall)
            departure.isForRestore = true
            record.update("orders-2") { $0.departure = departure }
        }
        #expect(plan(seen).steps.map(\.kind) == ["RemoveMember"])
        (seen.spec.restore, seen.prepared) = (nil, nil)
        #expect(plan(seen).steps == [.cancelRemoval(member: "orders-2")])
    }

    @Test(arguments: [(1, false), (3600, true)])
    func `only a lasting loss of the quorum lets a restore stop all members`(
        seconds: Int,
        begins: Bool
    ) {
        var seen = waiting().hanging(1, for: .seconds(seconds)).hanging(2, for: .seconds(seconds))
        seen.memberList = nil
        #expect(plan(seen).steps.map(\.kind).contains("BeginRestore") == begins)
    }

    @Test func `the follower's volume is kept, because its data was never compared`() {
        #expect(afterRemoval(0).known.redundantMembers(ofTimeline: 1).isEmpty)
    }
}
