import ClusterAPI
import ClusterModel
import Rules
import Testing

/// How a cluster follows `spec.network` when its members cannot listen where they did.
@Suite struct NetworkMoveTests {
    private let network = ClusterSpec.Network(address: "10.9.0.2")

    /// The spec names a new address, and these members have long been unable to use the old one.
    private func stranded(_ indices: [Int] = [0, 1, 2]) -> Observation {
        var seen = Orders.healthy().with { $0.accepted.spec.network = network }
        for index in indices {
            seen = seen.ended(index, .portInUse("cannot assign requested address"))
                .with(index) { $0.addressFault = "cannot listen" }
        }
        seen.spec.network = network
        (seen.memberList, seen.quorumLostSince) = (nil, .zero)
        return seen
    }

    /// A recovery that has its survivor's snapshot.
    private func building(_ seen: Observation) -> Observation {
        seen.with { record in
            let launch = MemberLaunchConfig(program: "etcd", sha256: "1", arguments: [])
            record.update("orders-0") { $0.launch = launch }
            record.beginRecovery(Recovery(why: "a move", at: Orders.now.wall), voters: [])
            let end = WALEnd(term: 1, index: 1, commit: 1)
            record.chooseSurvivor("orders-0", walEnd: end, nonce: "n")
            record.finishSurvivorSnapshot(
                .init(snapshot: "s.db", hasHash: true, revision: 5, bump: 0),
                reportedRevision: 5,
                at: Orders.now.wall
            )
        }
    }

    private func placed(_ seen: Observation) -> Observation {
        seen.with { $0.updateRecovery { $0.destination = seen.view.seedDestination } }
    }

    @Test func `a move waits for quorumLoss.after, starts no member, and warns of the leases`() {
        var seen = stranded().with { $0.accepted.spec.healing.leases = .revoke }
        seen.quorumLostSince = seen.now.monotonic - .seconds(119)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).waitingFor == "the old address to return (1s until recovery begins)")
        #expect(plan(seen).reason.contains("revokes all leases"))
        #expect(plan(stranded()).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `the quorumLoss policy can forbid a move or require a user's consent`() {
        var seen = stranded()
        seen.spec.healing.quorumLoss.policy = .never
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .quorumLost)
        seen.spec.healing.quorumLoss.policy = .manual
        #expect(plan(seen).steps.isEmpty && plan(seen).reason.contains("recover-cluster"))
        #expect(plan(seen).notes.contains { $0.message.contains("recover-cluster") })
        let approved = seen.with {
            $0.accepted.metadata.annotations["etcd-operator.dev/recover-cluster"] = $0.clusterID
        }
        #expect(plan(approved).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `a cluster is moved only if the members that can listen are no quorum`() {
        #expect(!plan(stranded([2])).steps.contains(.rebuild(.beginRecovery)))
        let two = stranded([1, 2]).with(0) { $0.probe = Probe(.noLeader) }
        #expect(plan(two).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `a learner that cannot listen does not hold up a move with its starts`() {
        let seen = stranded().with { $0.update("orders-2") { $0.isVoter = false } }
            .with { $0.update("orders-2") { $0.hasLog = true } }
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `with a quorum, a member that cannot listen at its old port is replaced`() {
        var seen = stranded([2]).with(2) { $0.unservedSince = .zero }.verified
        seen.memberList = Orders.healthy().memberList
        let marks = { (seen: Observation) in
            plan(seen).steps.contains { if case .markForRemoval = $0 { true } else { false } }
        }
        #expect(marks(seen))
        #expect(!marks(seen.with(2) { $0.addressFault = nil }))
        seen.destinationFault = "cannot listen"
        #expect(!marks(seen))
    }

    @Test func `members that run on a lost address are reported, and moved after the edit`() {
        var seen = Orders.healthy()
        for index in 0..<3 { seen = seen.hanging(index, for: .seconds(30)) }
        (seen.memberList, seen.destinationFault) = (nil, "cannot listen")
        #expect(plan(seen).notes.contains { $0.reason == .portInUse })
        for index in 0..<3 { seen = seen.with(index) { $0.addressFault = "cannot listen" } }
        (seen.spec.network, seen.destinationFault, seen.quorumLostSince) = (network, nil, .zero)
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `a move is not reported as waiting for a backup, which needs a quorum`() {
        var seen = stranded()
        seen.spec.backup.store.folder = "/backups"
        seen.backups = BackupObservation(store: "/backups")
        #expect(seen.view.editAwaitingBackup != nil)
        #expect(plan(seen).notes.allSatisfy { $0.reason != .rolloutHeld })
    }

    @Test func `no move begins while a member's data is unreadable or in use`() {
        let unreadable = stranded().with(1) { $0.directory = .unknown("not mounted") }
        #expect(plan(unreadable).steps.isEmpty && plan(unreadable).blockedBy == .quorumUnknown)
        let used = stranded([0, 1]).ended(2).with(2) { $0.process = .foreign("process 9 has it") }
        #expect(plan(used).steps.isEmpty && plan(used).blockedBy != nil)
    }

    @Test func `a mistyped address is reported, and moves nothing`() {
        var seen = stranded()
        seen.destinationFault = "10.9.0.2:23790: cannot listen"
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .portInUse)
        #expect(plan(seen).reason.contains("10.9.0.2:23790"))
        #expect(plan(building(seen)).steps == [.rebuild(.cancelRecovery)])
    }

    @Test func `a move is canceled if the old address returns`() {
        var seen = placed(building(stranded()))
        for index in 0..<3 { seen = seen.with(index) { $0.addressFault = nil } }
        #expect(plan(seen).steps == [.rebuild(.cancelRecovery)])
    }

    @Test func `the seeds and all later members get the new address`() throws {
        let seen = building(stranded())
        #expect(plan(seen).steps == [.rebuild(.placeSeeds(seen.known.portBlock(for: network)))])
        #expect(plan(placed(seen)).steps == [.rebuild(.buildSeed)])
        let record = placed(seen).known
        let source = try #require(record.activity.recovery?.source)
        let next = try #require(record.successor(from: source))
        #expect(next.members.map(\.clientURL) == [0, 2, 4].map { "http://10.9.0.2:2379\($0)" })
        #expect(next.applied.spec.network == network)
    }

    @Test func `a recovery from lost data uses the new address, and is not called lossless`() {
        let seen = building(stranded().lost(1).lost(2))
        #expect(plan(seen).steps == [.rebuild(.placeSeeds(seen.known.portBlock(for: network)))])
        #expect(!placed(seen).view.isLosslessMove)
        #expect(placed(building(stranded())).view.isLosslessMove)
    }
}
