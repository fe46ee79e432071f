import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Single decisions. The Kubernetes simulator runs whole adoptions.
@Suite struct StatefulSetAdoptionTests {
    private static let source = Adoption(
        statefulSet: "etcd",
        headlessService: "etcd-headless",
        podLabels: [:],
        portNames: [:],
        budgetName: nil
    )

    private static func entry(_ ordinal: Int, clientURLs: [String]) -> MemberList.Entry {
        MemberList.Entry(
            id: "e\(ordinal)",
            name: "etcd-\(ordinal)",
            isLearner: false,
            peerURLs: ["http://etcd-\(ordinal).etcd-headless.shop.svc:2380"],
            clientURLs: clientURLs
        )
    }

    /// One original member, which leads, and `newcomers` managed voters.
    private func observation(
        _ stage: Adoption.Stage,
        newcomers: Int = 2,
        action: ClusterSpec.Adoption.Action = .proceed,
        leader: String = "etcd-0"
    ) -> Observation {
        var cluster = EtcdCluster(metadata: Metadata(name: "db"))
        cluster.spec.replicas = 1
        cluster.spec.maintenance.hashCheck = .zero
        cluster.spec.adopt = "http://etcd-0.etcd-headless.shop.svc:2379"
        cluster.spec.adoption.statefulSet = "etcd"
        cluster.spec.adoption.action = action
        func slot(_ ordinal: Int) -> ClusterRecord.Slot {
            .init(member: "db-\(ordinal)", domain: "db-peers.shop.svc")
        }
        var record = ClusterRecord(
            cluster: cluster,
            uid: "u",
            token: "t",
            slots: [slot(0)],
            source: ""
        )
        let entry = Self.entry(0, clientURLs: [cluster.spec.adopt ?? ""])
        record.adopt(
            MemberList(clusterID: "c1", entries: [entry]),
            at: [.init(clientURL: entry.clientURLs[0], peerURL: entry.peerURLs[0])],
            from: Self.source
        )
        record.adoption?.stage = stage
        for ordinal in 1..<(newcomers + 1) {
            record.allocateMember(in: slot(ordinal))
            record.update("db-\(ordinal)") { member in
                (member.id, member.isVoter) = ("a\(ordinal)", true)
                (member.launched, member.hasLog) = (true, true)
            }
        }
        var seen = DryRun(of: record, ledBy: leader, at: Timestamp(seconds: 1_800_000_000)).seen
        seen.adoption = AdoptionObservation()
        seen.adoption?.replicas = 1
        seen.adoption?.pods = ["etcd-0"]
        seen.adoption?.routedSince = .zero
        return seen
    }

    @Test(arguments: [0, 1])
    func `adoption reports a removed member only if the StatefulSet's replicas still include it`(
        replicas: Int
    ) {
        var seen = observation(.retiring, leader: "db-1")
        seen.adoption?.replicas = replicas
        seen.memberList?.entries.removeAll { $0.name == "etcd-0" }
        #expect(plan(seen).notes.contains { $0.reason == .memberRemoved } == (replicas == 1))
    }

    @Test func `adoption matches members to Pods, whatever client URLs they advertise`() throws {
        let entries = [
            Self.entry(1, clientURLs: ["http://etcd.shop.svc:2379"]),
            Self.entry(0, clientURLs: ["http://localhost:4001", "https://localhost:2379"]),
        ]
        let list = MemberList(clusterID: "c1", entries: entries)
        let matched = try Self.source.match(
            list,
            toPods: 2,
            in: "shop",
            endpoint: "https://etcd:2379"
        )
        #expect(
            matched.entries.map(\.clientURLs) == [
                ["https://etcd-0.etcd-headless.shop.svc:2379"],
                ["http://etcd-1.etcd-headless.shop.svc:2379"],
            ]
        )
        #expect(throws: Adoption.Mismatch.self) {
            try Self.source.match(list, toPods: 1, in: "shop", endpoint: "http://etcd:2379")
        }
    }

    @Test(arguments: [
        ("etcd", "shop.svc"), ("etcd-0.etcd-headless", "shop.svc"),
        ("etcd-0.etcd-headless.shop.svc.cluster.local", "shop.svc.cluster.local"),
    ])
    func `adoption qualifies a short member host name in client URLs, but not in peer URLs`(
        endpoint: String,
        domain: String
    ) throws {
        let entry = MemberList.Entry(
            id: "e0",
            name: "etcd-0",
            isLearner: false,
            peerURLs: ["http://etcd-0.etcd-headless:2380"],
            clientURLs: ["http://etcd-0.etcd-headless:2379"]
        )
        let list = MemberList(clusterID: "c1", entries: [entry])
        let matched = try Self.source.match(
            list,
            toPods: 1,
            in: "shop",
            endpoint: "http://\(endpoint):2379"
        )
        #expect(matched.entries[0].clientURLs == ["http://etcd-0.etcd-headless.\(domain):2379"])
        #expect(matched.entries[0].peerURLs == entry.peerURLs)
    }

    @Test
    func `adoption appends the namespace to an endpoint's host name only if it is unqualified`() {
        for host in ["etcd", "etcd-1.etcd-headless"] {
            let url = Self.source.qualified("http://\(host):2379", in: "shop")
            #expect(url == "http://\(host).shop.svc:2379")
        }
        for host in ["etcd.shop", "etcd-0.etcd-headless.shop", "10.0.0.7", "[::1]", "localhost"] {
            let url = "http://\(host):2379"
            #expect(Self.source.qualified(url, in: "shop") == url)
        }
    }

    @Test func `adopting a one-member StatefulSet adds two new members`() {
        #expect(plan(observation(.joining, newcomers: 1)).steps == [.allocateMember])
        #expect(plan(observation(.joining)).steps == [.compareHashes])
    }

    @Test func `adoption removes no original Pod before cached DNS responses have expired`() {
        var seen = observation(.switching)
        #expect(plan(seen).steps == [.setAdoptionStage(.retiring)])
        seen.adoption?.routedSince = seen.now.monotonic - .seconds(30)
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `adoption transfers leadership before it retires the leader's Pod`() {
        #expect(plan(observation(.retiring)).steps == [.moveLeader(to: "db-1")])
    }

    @Test func `adoption removes an original member only once its Pod is gone`() {
        var seen = observation(.retiring, leader: "db-1")
        seen.adoption?.replicas = 0
        #expect(plan(seen).waitingFor == "Pod etcd-0 to be deleted")
        seen.adoption?.pods = []
        #expect(plan(seen).steps.map(\.kind) == [Step.markForRemovalKind])
    }

    @Test func `an adoption cannot be canceled once it is retiring the original members`() {
        for stage in [Adoption.Stage.joining, .switching] {
            #expect(
                plan(observation(stage, action: .cancel)).steps == [.setAdoptionStage(.canceling)]
            )
        }
        let late = plan(observation(.retiring, action: .cancel))
        #expect(late.steps.isEmpty && late.notes.contains { $0.reason == .adoptionHeld })
    }

    @Test func `status.adoption.onHold is true only if the Hold action alone blocks the adoption`()
    {
        func isOnHold(_ seen: Observation) -> Bool {
            status(of: seen, plan: plan(seen), failure: nil, previous: nil).adoption?.onHold == true
        }
        var seen = observation(.joining, action: .hold)
        #expect(isOnHold(seen))
        seen.adoption?.problem = "the StatefulSet was scaled"
        #expect(!isOnHold(seen))
        #expect(!isOnHold(observation(.joining, newcomers: 1, action: .hold)))
        #expect(!isOnHold(observation(.retiring, action: .cancel)))
    }

    @Test func `removing spec.adopt puts the adoption on hold`() {
        var seen = observation(.switching)
        seen.spec.adopt = nil
        seen.spec.adoption = ClusterSpec.Adoption()
        #expect(
            plan(seen).steps.isEmpty && plan(seen).notes.contains { $0.reason == .adoptionHeld }
        )
    }

    @Test
    func `an adoption that is canceled before the operator has saved any state creates nothing`() {
        var seen = observation(.joining, action: .cancel)
        seen.record = .absent
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .adoptionCanceled)
    }
}

extension Step {
    fileprivate static let markForRemovalKind = Step.markForRemoval(
        member: "",
        MemberRemoval(.scaledDown, "", at: Timestamp(seconds: 0))
    ).kind
}
