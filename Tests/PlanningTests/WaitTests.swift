import ClusterAPI
import ClusterModel
import Rules
import Testing

extension Orders {
    /// Three members in Pods.
    static func pods(_ activity: Activity = .serving) -> Observation {
        var record = ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "orders")),
            uid: "u1",
            token: "orders-u1",
            slots: (0..<3).map {
                .init(member: "orders-\($0)", domain: "orders-peers.default.svc")
            },
            source: "orders"
        )
        guard activity.hasBootstrapped else {
            return cluster(record, directory: .empty, running: false)
        }
        record.activity = .serving
        let launch = MemberLaunchConfig(
            program: "old",
            sha256: "1",
            arguments: ["--compatibility=3.5"]
        )
        for index in 0..<3 {
            (record.members[index].launched, record.members[index].hasLog) = (true, true)
            record.members[index].launch = launch
        }
        return cluster(record)
    }
}

/// Every wait has a deadline and a remedy.
@Suite struct WaitTests {
    private struct Watcher {
        var seen: Observation
        var clock = WaitClock()
        var last: ClusterStatus?

        /// Reconciles after so many seconds, and returns the condition `Stalled` if it is true.
        mutating func stall(after seconds: Int) -> Condition? {
            seen.now.monotonic += .seconds(seconds)
            let plan = plan(seen)
            let ages = clock.ages(of: plan, seen, failure: nil, previous: last)
            last = status(of: seen, plan: plan, failure: nil, previous: last, waited: ages)
            return last?.condition(.stalled).flatMap { $0.status == .true ? $0 : nil }
        }
    }

    private static var unplaced: Observation {
        Orders.joining().unreachable(3, for: .seconds(20), cause: .podCannotRun, awaits: .node)
    }

    @Test func `a missing Secret stalls a cluster only after three minutes`() {
        var seen = Orders.pods(.planned).with { record in
            record.accepted.spec.tls.mode = .provided
            record.applied.spec.tls.mode = .provided
        }
        seen.spec.tls.mode = .provided
        seen.certificates = CertificateObservation(problem: "Secret server does not exist")
        var watcher = Watcher(seen: seen)
        #expect(watcher.stall(after: 0) == nil && watcher.stall(after: 179) == nil)
        #expect(watcher.last?.condition(.reconciling)?.status == .true)
        #expect(watcher.stall(after: 1)?.message.contains("Secret server") == true)
    }

    @Test func `a member that stays unschedulable sets Stalled, with the advice to add a node`() {
        var watcher = Watcher(seen: Self.unplaced)
        #expect(watcher.stall(after: 0) == nil && watcher.stall(after: 600) == nil)
        let stall = watcher.stall(after: 600)
        #expect(stall?.reason == "MemberUnreachable")
        #expect(stall?.message.contains("add a node") == true)

        watcher.clock = WaitClock()
        #expect(watcher.stall(after: 1) != nil, "a new operator keeps it")
        watcher.seen.generation += 1
        #expect(watcher.stall(after: 1) == nil, "an edit gets its own time")
    }

    @Test func `a learner that does not respond is not stalled while its data grows`() {
        var joining = Orders.voters(3, learner: true).with(3) { learner in
            learner.probe = Probe(.unreachable)
            learner.received = 1 << 20
        }
        joining.spec.replicas = 4
        var watcher = Watcher(seen: joining)
        for _ in 0..<120 {
            let now = watcher.seen.now.monotonic
            watcher.seen = watcher.seen.with(3) { $0.stalledSince = now }
            #expect(watcher.stall(after: 30) == nil)
        }
    }

    @Test
    func `the Stalled message for a rate-limited member replacement gives the override command`() {
        let seen = Orders.healthy().lost(1).with { record in
            record.allocateMember(in: Orders.slot(7, block: 3_986))
            record.update("orders-3") { member in
                member.isVoter = true
                member.departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
            }
            record.forget("orders-3")
        }
        var watcher = Watcher(seen: seen)
        #expect(watcher.stall(after: 0)?.message.contains("replace orders-1`") == true)
    }

    @Test func `time in which the cluster was Ready does not count toward Stalled`() {
        var watcher = Watcher(seen: Orders.healthy().verified)
        #expect(watcher.stall(after: 0) == nil && watcher.stall(after: 86_400) == nil)
        watcher.seen = watcher.seen.with(0) { $0.receivesClients = false }
        #expect(watcher.stall(after: 1) == nil && watcher.stall(after: 1) == nil)
        #expect(watcher.stall(after: 3600)?.reason == "MemberPending")
    }

    @Test func `a cluster that makes no progress for no known reason becomes Stalled`() {
        var watcher = Watcher(seen: Orders.healthy().with(2) { $0.probe = Probe(.unknown) })
        #expect(watcher.stall(after: 0) == nil)
        let stall = watcher.stall(after: 3600)
        #expect(stall?.reason == "NoProgress")
        #expect(stall?.message.contains("etcd-operator describe orders") == true)
    }

    @Test func `a cluster is not Available if none of its Pods receives client traffic`() {
        var seen = Orders.pods()
        for index in 0..<3 {
            seen = seen.with(index) {
                ($0.receivesClients, $0.podFault) = (false, "exporter failed")
            }
        }
        let found = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(found.condition(.available)?.status == .false)
        #expect(found.condition(.available)?.message.contains("exporter failed") == true)
    }
}
