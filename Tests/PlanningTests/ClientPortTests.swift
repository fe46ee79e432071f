import ClusterAPI
import ClusterModel
import Rules
import Testing

/// On one machine, the client URLs outlast the members.
@Suite struct ClientPortTests {
    private func ports(_ cluster: DryRun) -> [Int] {
        cluster.record.slots.map(\.clientPort).sorted()
    }

    private func replace(_ name: String, in cluster: inout DryRun) {
        var departure = MemberRemoval(.removed, "", at: Orders.now.wall)
        departure.isRequested = true
        cluster.seen = cluster.seen.with { record in
            record.update(name) { $0.departure = departure }
        }
        _ = cluster.settle()
    }

    @Test func `a replacement member inherits the client port and gets a new peer port`() {
        var cluster = DryRun()
        let flags = cluster.flags("listen-client-urls")
        for ordinal in 0..<3 { replace("orders-\(ordinal)", in: &cluster) }
        #expect(cluster.record.members.map(\.ordinal) == [3, 4, 5])
        #expect(cluster.flags("listen-client-urls") == flags)
        #expect(cluster.record.slots.map(\.peerPort) == [23_797, 23_799, 23_801])
    }

    @Test(arguments: [1, 3, 9])
    func `replacing all members to change storage.paths leaves the same client ports in use`(
        replicas: Int
    ) {
        var cluster = DryRun(replicas: replicas)
        let before = ports(cluster)
        for disks in [["/a", "/b", "/c"], ["/d"]] {
            cluster.edit { $0.storage.paths = disks }
            let steps = cluster.migrate()
            #expect(steps.outline == String(repeating: "a", count: replicas + 1) + ".")
            #expect(ports(cluster) == before)
            #expect(Set(cluster.record.members.map(\.disk)).count == min(replicas, disks.count))
        }
        #expect(cluster.mostAway == 0)
    }

    @Test func `reverting a rollout that replaces members keeps the client ports, at any stage`() {
        var cluster = DryRun()
        let (spec, before) = (cluster.seen.spec, ports(cluster))
        cluster.edit { $0.storage.paths = ["/a"] }
        var points = 0
        for _ in 0..<200 {
            let plan = cluster.turn()
            guard plan.isChanging else { break }
            if plan.steps.isEmpty { continue }
            points += 1
            var reverted = cluster
            reverted.accept(spec)
            reverted.migrate()
            #expect(ports(reverted) == before, "after \(plan.steps)")
        }
        #expect(points > 20)
    }

    @Test func `scaling back down frees the added ports, even after a member replacement`() {
        var cluster = DryRun()
        let before = ports(cluster)
        cluster.edit { $0.replicas = 5 }
        _ = cluster.settle()
        replace("orders-1", in: &cluster)
        cluster.edit { $0.replicas = 3 }
        _ = cluster.settle()
        #expect(ports(cluster) == before)
    }

    @Test func `members that join after a recovery take the old client ports`() throws {
        var cluster = DryRun()
        let before = ports(cluster)
        replace("orders-1", in: &cluster)
        let next = try #require(cluster.record.successor(like: "orders-2", token: "next"))
        #expect(next.members.count == 1)
        var recovered = DryRun(of: next, at: Orders.now.wall)
        _ = recovered.settle()
        #expect(ports(recovered) == before)
    }

    @Test func `a freed port that another process has taken is not reused`() {
        var record = DryRun().record
        record.update("orders-1") {
            $0.departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
        }
        record.forget("orders-1")
        let block: [ClusterRecord.Slot] = (0..<10).map { Orders.slot($0) }
        let withoutClientPort = record.free(block) { $0 != 23_792 }
        #expect(withoutClientPort.first == Orders.slot(3))
        let withoutPeerPort = record.free(block) { $0 != 23_797 }
        #expect(withoutPeerPort.first?.clientPort == 23_792)
        #expect(withoutPeerPort.first?.peerPort == 23_799)
    }
}
