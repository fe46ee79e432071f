import Member
import Raft
import StoreSimulator
import TestKit
import Testing

@Suite struct AdmissionTests {
    private static let classes = Set(CallClass.methods.values).union([.monitoring])

    private func served(by member: Member) -> Set<CallClass> {
        Self.classes.filter { member.admission(of: $0) == .serve }
    }

    /// A cluster, and a follower of it that has crashed and missed a write.
    private func clusterWithCrashedFollower() throws -> (World, Int) {
        let world = try World()
        try world.startAll()
        try #require(world.converges(within: 10_000))
        let leader = try #require(world.leader)
        let follower = (leader + 1) % 3
        world.crash(follower)
        let write = world.put("missed", "value", on: leader)
        let isWritten = world.run(atMost: 5_000) { write.isSuccess }
        try #require(isWritten)
        return (world, follower)
    }

    @Test func `the table that classifies requests lists exactly the gRPC methods of the API`()
        throws
    {
        let directory = "\(repositoryRoot())/Sources/Libraries/EtcdProto/Protos"
        var paths: Set<String> = []
        for name in fileNames(in: directory) {
            let text = String(decoding: try readFile("\(directory)/\(name)"), as: UTF8.self)
            var (package, service) = ("", "")
            for match in text.matches(of: /(?m)^\s*(package|service|rpc) ([\w.]+)/) {
                switch match.1 {
                case "package": package = String(match.2)
                case "service": service = String(match.2)
                default: paths.insert("/\(package).\(service)/\(match.2)")
                }
            }
        }
        #expect(paths.symmetricDifference(CallClass.methods.keys) == [])
    }

    @Test func `a member that is catching up serves only health checks and monitoring`() throws {
        let (world, follower) = try clusterWithCrashedFollower()
        world.drops = { $0.kind == .append }
        try world.start(follower)
        let member = try #require(world.machines[follower].member)
        let hasLeader = world.run(atMost: 1_000) { member.hasLeader }
        #expect(hasLeader && member.admission(of: .serializableRead) == .wait)
        world.run(milliseconds: 3_000)
        #expect(served(by: member) == [.healthCheck, .monitoring])
        #expect(member.admission(of: .serializableRead) == .sendAway)

        world.drops = nil
        let isServing = world.run(atMost: 3_000) { served(by: member) == Self.classes }
        #expect(isServing && member.value(of: "missed") == "value")
    }

    @Test
    func `a member that restarts without a quorum serves status, hashes and snapshots`() throws {
        let (world, follower) = try clusterWithCrashedFollower()
        world.drops = { _ in true }
        world.run(milliseconds: 100)
        try world.start(follower)
        let member = try #require(world.machines[follower].member)
        world.run(milliseconds: 100)
        let inspection: Set<CallClass> = [.healthCheck, .monitoring, .status, .identity]
        #expect(served(by: member) == inspection)
        world.run(milliseconds: 3_000)
        #expect(served(by: member) == inspection.union([.hash, .snapshot]))
    }

    @Test(arguments: [CallClass.ordinary, .identity])
    func `a member says that it has no leader only after it has caught up`(call: CallClass) throws {
        let (world, follower) = try clusterWithCrashedFollower()
        world.drops = { _ in true }
        world.run(milliseconds: 100)
        try world.start(follower)
        let member = try #require(world.machines[follower].member)
        world.run(milliseconds: 100)
        #expect(member.admission(of: call, requiresLeader: true) == .wait)
        world.run(milliseconds: 3_000)
        #expect(member.admission(of: call, requiresLeader: true) == .sendAway)

        world.drops = nil
        world.run(atMost: 20_000) { member.hasCaughtUp }
        world.drops = { _ in true }
        world.run(atMost: 20_000) { !member.hasLeader }
        #expect(member.admission(of: call, requiresLeader: true) == .refuseWithoutLeader)
    }

    @Test func `a restarted member catches up even if its first proposal to the leader is dropped`()
        throws
    {
        let (world, follower) = try clusterWithCrashedFollower()
        world.drops = { $0.kind == .propose }
        try world.start(follower)
        let member = try #require(world.machines[follower].member)
        world.run(milliseconds: 500)
        #expect(member.hasLeader && !member.hasCaughtUp)
        world.drops = nil
        world.run(milliseconds: 1_200)
        #expect(member.hasCaughtUp)
    }
}
