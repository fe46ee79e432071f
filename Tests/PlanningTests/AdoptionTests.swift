import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Adopted members are replaced by managed ones, as in any surge rollout.
@Suite struct AdoptionTests {
    private func adopted(_ count: Int, wanted: Int) -> DryRun {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.replicas = wanted
        cluster.spec.adopt = "http://127.0.0.1:2379"
        var record = ClusterRecord(
            cluster: cluster,
            uid: "u1",
            token: "orders-u1",
            slots: (0..<count).map { Orders.slot($0) },
            source: "orders.yaml"
        )
        let numbers = 0..<count
        let list = MemberList(
            clusterID: "c1",
            entries: numbers.map { .init(id: "e\($0)", name: "infra\($0)", isLearner: false) }
        )
        let addresses = numbers.map { number in
            ClusterRecord.Member.Address(
                clientURL: "http://127.0.0.1:\(2379 + 10_000 * number)",
                peerURL: "http://127.0.0.1:\(2380 + 10_000 * number)"
            )
        }
        record.adopt(list, at: addresses)
        return DryRun(of: record, at: Timestamp(seconds: 1_800_000_000))
    }

    @Test(arguments: [(3, 3), (1, 3), (1, 1), (5, 3), (3, 5)])
    func `adopting an existing etcd cluster replaces its members one at a time, the leader last`(
        count: Int,
        wanted: Int
    ) {
        var cluster = adopted(count, wanted: wanted)
        let done = cluster.settle()
        #expect(cluster.record.members.count == wanted, "\(done)")
        #expect(!cluster.record.activity.isAdopting && cluster.record.members.allSatisfy(\.isVoter))
        #expect(cluster.mostAway == 0, "\(done)")
        #expect(done.allSatisfy { !$0.hasPrefix("stop") && !$0.hasPrefix("restart") }, "\(done)")
        let removed = done.filter { $0.hasPrefix("remove member") }
        #expect(removed.last == "remove member e0 from the cluster")
        #expect(Set(removed).count == count)
        // Once a managed member has joined, all hashes are compared before any removal.
        let joined = done.firstIndex { $0.hasSuffix(" as a voter") } ?? 0
        #expect(done[joined...].contains("compare the members' data hashes"))
        #expect(plan(cluster.seen).phase == .running)
    }

    @Test(arguments: [1, 3])
    func `an adoption halts until the quota fits, and its learner leaves`(count: Int) {
        var cluster = adopted(count, wanted: 3)
        let held = cluster.runWithLargeLearners { _ in true }
        #expect(cluster.record.members.count == count && cluster.record.managedMembers.isEmpty)
        #expect(held.count { $0.hasPrefix("remove member") } == 1, "\(held)")
        #expect(plan(cluster.seen).blockedBy == .rolloutHalted)

        cluster.edit { $0.storage.quota = Quantity(bytes: 10 << 30) }
        let done = cluster.runWithLargeLearners { _ in true }
        #expect(!cluster.record.activity.isAdopting && cluster.record.rollout == nil, "\(done)")
        #expect(cluster.record.members.count == 3)
    }

    @Test func `a spec edit during adoption causes only adopted members to be removed`() {
        var cluster = adopted(3, wanted: 3)
        for _ in 0..<400 where cluster.record.members.allSatisfy({ $0.adopted != nil }) {
            cluster.turn()
        }
        cluster.edit { $0.settings.snapshotCount = 5000 }
        let done = cluster.settle()
        let removed = Set(done.filter { $0.hasPrefix("remove member") })
        #expect(removed.count == 3 && removed.allSatisfy { $0.contains(" e") }, "\(done)")
        #expect(cluster.record.members.allSatisfy { !cluster.record.isOutdated($0) })
        #expect(plan(cluster.seen).phase == .running)
    }

    @Test func `hibernation and deletion are held back while a cluster is being adopted`() {
        var cluster = adopted(3, wanted: 3)
        for _ in 0..<200 where cluster.record.members.allSatisfy({ $0.adopted != nil }) {
            cluster.turn()
        }
        #expect(cluster.record.activity.isAdopting)
        #expect(plan(cluster.seen).notes.contains { $0.reason == .adopting })
        cluster.edit { $0.replicas = 0 }
        // A learner that is already joining may finish.
        let done = cluster.settle()
        #expect(done.allSatisfy { !$0.hasPrefix("stop") && !$0.hasPrefix("remove") }, "\(done)")
        #expect(!done.contains { $0.hasSuffix("with the new configuration") }, "\(done)")
        #expect(cluster.record.activity.isAdopting)
        cluster.edit {
            $0.replicas = 3
            $0.deletionPolicy = .delete
        }
        cluster.seen.missing = SpecMissing(
            lasting: .seconds(9_000),
            sourceReadable: true,
            vanishedTogether: 1
        )
        #expect(plan(cluster.seen).notes.contains { $0.reason == .deletionHeld })
        #expect(!plan(cluster.seen).steps.contains(.setDesiredState(.deleted)))
    }

    @Test func `adoption waits for an unreachable adopted member instead of replacing it`() {
        var cluster = adopted(3, wanted: 3)
        let now = cluster.seen.now.monotonic
        cluster.seen.members[1].probe = Probe(.unreachable)
        cluster.seen.members[1].servingSince = nil
        cluster.seen.members[1].failingSince = now - .seconds(9_000)
        cluster.seen.members[1].unservedSince = now - .seconds(9_000)
        cluster.seen.members[1].failures = 99
        let plan = plan(cluster.seen)
        #expect(plan.steps.isEmpty, "\(plan.steps)")
        #expect(plan.notes.contains { $0.reason == .rolloutHeld })
    }

    @Test func `adoption reports QuorumLost when quorum needs an unreachable adopted member`()
        throws
    {
        var cluster = adopted(1, wanted: 3)
        for _ in 0..<400 where cluster.record.voters.count < 3 { cluster.turn() }
        #expect(cluster.record.activity.isAdopting && cluster.record.voters.count == 3)
        let now = cluster.seen.now.monotonic
        for index in cluster.seen.members.indices {
            cluster.seen.members[index].probe = Probe(.unreachable)
            cluster.seen.members[index].servingSince = nil
            cluster.seen.members[index].failingSince = now - .seconds(9_000)
        }
        let last = try #require(cluster.seen.members.indices.last)
        cluster.seen.members[last].process = .none
        cluster.seen.members[last].directory = .damaged("a bit has turned")
        let plan = plan(cluster.seen)
        #expect(
            plan.blockedBy == .quorumLost && plan.reason.contains("adopted cluster"),
            "\(plan)"
        )
    }

    @Test func `adoption reports QuorumLost when the last voter needs a dead adopted member`() {
        var cluster = adopted(1, wanted: 1)
        for _ in 0..<400 where cluster.record.members[0].departure == nil { cluster.turn() }
        var seen = cluster.seen
        seen.memberList = nil
        seen = seen.hanging(1, for: .seconds(400)).with(1) { $0.probe = Probe(.noLeader) }
        #expect(plan(seen.hanging(0, for: .seconds(100))).blockedBy == nil)
        let found = plan(seen.hanging(0, for: .seconds(400)))
        #expect(found.blockedBy == .quorumLost && found.reason.contains("needs the vote"))
    }

    @Test func `spec.adopt applies only to a new cluster without leftover member data`() {
        var fresh = Orders.fresh()
        fresh.spec.adopt = "http://127.0.0.1:2379"
        #expect(plan(fresh).steps == [.adopt(from: "http://127.0.0.1:2379")])
        fresh.leftovers = ["members/orders-0"]
        #expect(plan(fresh).blockedBy == .bootstrapRefused)
        var known = Orders.healthy()
        known.spec.adopt = "http://127.0.0.1:2379"
        #expect(plan(known).steps.isEmpty)
    }
}
