import EtcdProto
import Keyspace
import Member
import SeededRandom
import SimulationKit

/// Changes the cluster's membership one step at a time, as an operator would. It never requests a
/// change that leaves the working members without a majority.
final class MembershipClient {
    private unowned let world: World
    private let membersMax: Int
    /// Whether a requested change has no known outcome yet.
    private(set) var isBusy = false
    private var added = 0

    init(_ world: World) {
        self.world = world
        membersMax = min(7, world.options.members + 2)
    }

    /// Requests a random change. Returns false if none is possible now.
    func reconfigure(_ generator: inout Generator) -> Bool {
        let choice = generator.below(4)
        let position = generator.next()
        guard !isBusy, let leader = world.leader, let member = world.machines[leader].member else {
            return false
        }
        let members = world.knownMembership.members
        // Ask the leader, since only it knows whether a learner has caught up.
        if let learner = members.first(where: \.isLearner), choice < 3 {
            return promote(learner, member, leader)
        }
        if members.count < membersMax, choice < 2 || members.count == 1 {
            return add(isLearner: choice == 0, member, leader)
        }
        let victim = members[Int(position % UInt64(members.count))]
        return remove(victim, member, leader)
    }

    private func promote(_ learner: MemberInfo, _ member: Member, _ leader: Int) -> Bool {
        begin(leader, 30, "is asked to promote \(learner.id)")
        member.promoteMember(learner.id) { [unowned self] in end($0, .memberPromoted) }
        world.wake(leader)
        return true
    }

    private func add(isLearner: Bool, _ member: Member, _ leader: Int) -> Bool {
        guard world.machines.count < 16 else { return false }
        added += 1
        let name = "a\(added)"
        let url = "http://\(name):2380"
        let seconds = Int64(world.now / 1_000)
        let id = InitialCluster.memberID(
            peerURLs: [url],
            token: World.token,
            addedAtUnixSeconds: seconds
        )
        let index = world.addMachine(name, id)
        startOnceKnown(index)
        begin(leader, 31, "is asked to add \(isLearner ? "learner" : "voter") \(name)")
        member.addMember(
            peerURLs: [url],
            isLearner: isLearner,
            token: World.token,
            unixSeconds: seconds
        ) { [unowned self] in end($0, .memberAdded) }
        world.wake(leader)
        return true
    }

    private func remove(_ victim: MemberInfo, _ member: Member, _ leader: Int) -> Bool {
        let voters = world.knownMembership.voters
        let machine = world.machines.firstIndex { $0.id == victim.id }
        let isLost = machine.map { world.machines[$0].isGone || world.machines[$0].isRotten }
        if !victim.isLearner, voters.count < 2 { return false }
        if !victim.isLearner, isLost != true, let machine, !world.canLose(machine) { return false }
        begin(
            leader,
            32,
            "is asked to remove \(victim.name.isEmpty ? "\(victim.id)" : victim.name)"
        )
        member.removeMember(victim.id) { [unowned self] in end($0, .memberRemoved) }
        world.wake(leader)
        return true
    }

    private func begin(_ leader: Int, _ code: UInt64, _ what: String) {
        isBusy = true
        world.stage.note(.fault, leader, code) { what }
        // Time out, since the member may crash before it responds.
        world.stage.plan(in: 12_000_000) { [unowned self] in isBusy = false }
    }

    private func end<Value>(_ result: Swift.Result<Value, EtcdError>, _ change: CoverageCounter) {
        world.stage.note(.fault, -1, 33) {
            switch result {
            case .success: "membership change succeeded"
            case .failure(let error): "membership change failed: \(error)"
            }
        }
        if case .success = result {
            world.stage.count(change)
            isBusy = false
        }
        // A change that timed out may still be in progress; any other failure is final.
        if case .failure(let error) = result, !error.message.contains("timed out") {
            isBusy = false
        }
    }

    /// Starts a new member's machine once the member has been added, however long that takes.
    private func startOnceKnown(_ index: Int) {
        world.stage.plan(in: 200_000) { [unowned self] in
            let id = world.machines[index].id
            if world.knownMembership.member(id) != nil {
                world.restart(index)
            } else if !world.knownMembership.isRemoved(id) {
                startOnceKnown(index)
            }
        }
    }
}
