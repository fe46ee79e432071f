import EtcdProto
import Keyspace
import Member
import Raft
import SimulationKit
import StoreSimulator
import TestKit
import Testing

/// Membership changes.
@Suite struct ReconfigurationTests {
    private func settledWorld(
        _ members: Int,
        seed: UInt64,
        _ options: WorldOptions = WorldOptions()
    ) throws -> (World, leader: Int) {
        var options = options
        options.members = members
        let world = try World(Seed(seed), options)
        try world.startAll()
        let isSettled = world.run(atMost: 20_000) {
            world.leader.map { leader in
                world.machines[leader].member?.membership.members.allSatisfy(\.hasStarted) ?? false
            } ?? false
        }
        #expect(isSettled)
        // Strict checks ask for five seconds of health.
        world.run(milliseconds: 6_000)
        return (world, try #require(world.leader))
    }

    private func add(
        _ url: String,
        isLearner: Bool,
        to world: World,
        via index: Int
    ) throws -> Result<(added: MemberInfo, all: [MemberInfo]), EtcdError>? {
        var result: Result<(added: MemberInfo, all: [MemberInfo]), EtcdError>?
        world.machines[index].member?.addMember(
            peerURLs: [url],
            isLearner: isLearner,
            token: "world",
            unixSeconds: 1_700_000_000
        ) { result = $0 }
        world.wake(index)
        world.run(atMost: 10_000) { result != nil }
        return result
    }

    @Test
    func `a learner joins, catches up, is promoted and then counts towards the quorum`() throws {
        let (world, leader) = try settledWorld(1, seed: 1)
        for number in 0..<100 { world.put("k\(number)", "v", on: leader) }
        let answer = try add("http://n2:2380", isLearner: true, to: world, via: leader)
        let added = try #require(try answer?.get())
        #expect(added.all.count == 2)
        #expect(added.added.isLearner)

        func promote() throws -> Result<[MemberInfo], EtcdError>? {
            var result: Result<[MemberInfo], EtcdError>?
            world.machines[leader].member?.promoteMember(added.added.id) { result = $0 }
            world.wake(leader)
            world.run(atMost: 10_000) { result != nil }
            return result
        }
        #expect(throws: EtcdError.learnerNotReady) { try promote()?.get() }

        let index = world.addMachine("n2", added.added.id)
        try world.start(index)
        // The operator may ask whether it is a learner before it knows the membership.
        #expect(world.machines[index].member?.membership.members.isEmpty == true)
        #expect(world.machines[index].member?.status.isLearner == true)
        let hasCaughtUp = world.run(atMost: 10_000) {
            world.machines[index].member?.membership.member(added.added.id)?.name == "n2"
        }
        #expect(hasCaughtUp)
        #expect(world.machines[index].member?.isLearner == true)
        #expect(try promote()?.get().count == 2)
        world.run(atMost: 5_000) { world.machines[index].member?.isLearner == false }
        #expect(world.machines[index].member?.isLearner == false)

        world.crash(index)
        let write = world.put("needs both", "v", on: leader)
        world.run(milliseconds: 1_000)
        #expect(write.result == nil)
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        #expect(world.violations.isEmpty)
    }

    @Test(arguments: 1...3)
    func `a learner joins with one slow snapshot, while writes exceed its allowance of the log`(
        seed: UInt64
    ) throws {
        var options = WorldOptions()
        (options.snapshotCount, options.catchUpEntries) = (5, 1)
        (options.laggardBytes, options.catchUpBytes, options.logMemoryBytes) = (32 << 10, 0, 0)
        options.transferTime = 10_000
        let (world, leader) = try settledWorld(3, seed: seed, options)
        // Six times the allowance is written during the transfer.
        func write() {
            world.put("k", String(repeating: "v", count: 2 << 10), on: leader)
            world.run(milliseconds: 100)
        }
        for _ in 0..<50 { write() }
        let answer = try add("http://n4:2380", isLearner: true, to: world, via: leader)
        let learner = try #require(try answer?.get()).added.id
        let index = world.addMachine("n4", learner)
        try world.start(index)
        for _ in 0..<90 { write() }
        #expect(world.stage.occasions[.snapshotTaken] == 0)
        for _ in 0..<60 { write() }

        world.machines[leader].member?.promoteMember(learner) { _ in }
        for _ in 0..<10 { write() }
        let joined = try #require(world.machines[index].member)
        #expect(joined.membership.member(learner)?.isLearner == false)
        #expect(world.stage.occasions[.snapshotSent] == 1)
        #expect(world.stage.occasions[.logRead] > 0)
        #expect(world.violations.isEmpty)
    }

    @Test func `a member that lags does not deny knowing a member that was just added`() throws {
        let (world, leader) = try settledWorld(3, seed: 3)
        let lagging = (leader + 1) % 3
        let node = world.machines[lagging].id.node
        world.drops = { $0.to == node }
        let answer = try add("http://n4:2380", isLearner: true, to: world, via: leader)
        let added = try #require(try answer?.get()).added.id
        #expect(world.machines[lagging].member?.membership.member(added) == nil)
        world.drops = nil

        func remove() -> Result<[MemberInfo], EtcdError>? {
            var result: Result<[MemberInfo], EtcdError>?
            world.machines[lagging].member?.removeMember(added) { result = $0 }
            world.wake(lagging)
            world.run(atMost: 10_000) { result != nil }
            return result
        }
        #expect(try remove()?.get().count == 3)
        #expect(throws: EtcdError.memberNotFound) { try remove()?.get() }
    }

    @Test func `a removed member learns of its removal, and its ID cannot be reused`() throws {
        let (world, leader) = try settledWorld(3, seed: 2)
        let gone = (leader + 1) % 3
        let id = world.machines[gone].id
        var result: Result<[MemberInfo], EtcdError>?
        // Asked of a follower, which passes the proposal on.
        let asked = (leader + 2) % 3
        world.machines[asked].member?.removeMember(id) { result = $0 }
        world.wake(asked)
        world.run(atMost: 10_000) { result != nil }
        #expect(try result?.get().map(\.id).contains(id) == false)
        world.run(milliseconds: 1_000)
        #expect(world.removedMembers == [id])
        world.removeMachine(gone)
        let member = try #require(world.machines[leader].member)
        #expect(member.membership.isRemoved(id))
        let change = MembershipChange.add(MemberInfo(id: id, peerURLs: ["http://x:1"]))
        #expect(member.membership.problem(with: change, maxLearners: 1) == .memberNotFound)
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        // The removal survives a restart.
        world.crash(leader)
        try world.start(leader)
        #expect(world.machines[leader].member?.membership.removed == [id])
        // The removed member also knows of its removal after a restart.
        try world.start(gone)
        #expect(world.machines[gone].member?.turn().removedSelf == true)
        #expect(world.violations.isEmpty)
    }

    @Test func `a learner is added while one of four voters is down`() throws {
        let (world, leader) = try settledWorld(4, seed: 3)
        world.crash((leader + 1) % 4)
        let answer = try add("http://n9:2380", isLearner: true, to: world, via: leader)
        #expect(try answer?.get().all.count == 5)
    }

    @Test func `membership changes that could lose the quorum are refused`() throws {
        let (world, leader) = try settledWorld(3, seed: 3)
        let down = (leader + 1) % 3
        world.crash(down)
        let other = (leader + 2) % 3
        func remove(_ index: Int) throws -> Result<[MemberInfo], EtcdError>? {
            var result: Result<[MemberInfo], EtcdError>?
            world.machines[leader].member?.removeMember(world.machines[index].id) { result = $0 }
            world.wake(leader)
            world.run(atMost: 10_000) { result != nil }
            return result
        }
        #expect(throws: EtcdError.unhealthy) { try remove(other)?.get() }
        let answer = try add("http://n4:2380", isLearner: false, to: world, via: leader)
        #expect(throws: EtcdError.unhealthy) { try answer?.get() }
        #expect(try remove(down)?.get().count == 2)
        world.removeMachine(down)
        // Removing the same member again fails.
        #expect(throws: EtcdError.memberNotFound) { try remove(down)?.get() }
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        #expect(world.violations.isEmpty)
    }

    @Test func `peer URLs can be updated, but not to another member's or to invalid ones`() throws {
        let (world, leader) = try settledWorld(3, seed: 4)
        let id = world.machines[leader].id
        func update(_ urls: [String]) throws -> Result<[MemberInfo], EtcdError>? {
            var result: Result<[MemberInfo], EtcdError>?
            world.machines[leader].member?.updateMember(id, peerURLs: urls) { result = $0 }
            world.wake(leader)
            world.run(atMost: 10_000) { result != nil }
            return result
        }
        let taken = "http://\(world.machines[(leader + 1) % 3].name):2380"
        #expect(throws: EtcdError.peerURLExist) { try update([taken])?.get() }
        #expect(throws: EtcdError.memberBadURLs) { try update(["nonsense"])?.get() }
        #expect(throws: EtcdError.memberBadURLs) { try update([])?.get() }
        let members = try #require(try update(["http://new:2380"])?.get())
        #expect(members.first { $0.id == id }?.peerURLs == ["http://new:2380"])
        #expect(members.first { $0.id == id }?.name == world.machines[leader].name)
        let isQuiet = world.converges(within: 20_000)
        #expect(isQuiet)
        #expect(world.violations.isEmpty)
    }

    /// etcd crashes on every start if its log has such a URL.
    @Test func `no member is added with a URL that Go's parser refuses`() throws {
        let (world, leader) = try settledWorld(1, seed: 5)
        for url in ["http://a b:1", "http://a%zz:1", "http://a^b:1", "http://a:1?\u{7F}"] {
            let answer = try add(url, isLearner: true, to: world, via: leader)
            #expect(throws: EtcdError.memberBadURLs, "\(url)") { try answer?.get() }
        }
        let zoned = "http://[fe80::1%25eth0]:1"
        let answer = try add(zoned, isLearner: true, to: world, via: leader)
        let added = try #require(try answer?.get())
        #expect(added.added.peerURLs == [zoned])
    }
}
