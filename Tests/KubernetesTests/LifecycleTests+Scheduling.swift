import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

extension LifecycleTests {
    /// Binds the PVC to a volume that the nodes with this label can use.
    func bind(_ claim: Object, to key: String, _ value: String) {
        let name = Object.string("pv-\(claim.name)")
        var volume: Object = ["metadata": ["name": name]]
        volume["spec", "nodeAffinity", "required"] = Nodes.selector(key, "In", [value])
        server.put(.volumes, volume)
        var bound = claim
        bound["metadata", "uid"] = .string(claim.name)
        bound["spec", "volumeName"] = name
        server.put(.claims, bound)
    }

    /// A cluster with zonal volumes, which has begun to move to this pool.
    private func moving(to pool: String) -> ClusterRecord {
        for node in Nodes.all { server.put(.nodes, node) }
        var record = launchedRecord()
        for index in 0..<3 {
            record.members[index].launch?.arguments = ["--compatibility=3.5"]
            bind(claim(of: "db-\(index)"), to: Nodes.zone, String(index + 1))
        }
        record.accepted.spec.pod.nodeSelector = ["pool": pool]
        record.beginRollout(to: record.accepted, program: "a", sha256: "", trustHash: nil)
        return record
    }

    @Test(arguments: [("old", ""), ("new", "db-1 db-2"), ("typo", "db-0 db-1 db-2")])
    func `a rollout detects members whose volume no node in the new node pool can mount`(
        pool: String,
        names: String
    ) async {
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(moving(to: pool))
        #expect(runtime.volumes.storage.strandedMembers.sorted().joined(separator: " ") == names)
    }

    @Test func `a rollout judges the node selector that admission adds to the new Pod`() async {
        let runtime = makeRuntime(makeRecords())
        server.state.withLock { $0.addedSelector = ["pool": "typo"] }
        await runtime.maintain(moving(to: "old"))
        #expect(runtime.volumes.storage.strandedMembers == ["db-0", "db-1", "db-2"])
    }

    @Test func `a Pod dry run that the API server refused is retried`() async {
        let (runtime, record) = (makeRuntime(makeRecords()), moving(to: "old"))
        server.state.withLock { $0.dryRunError = APIError(status: 403, message: "no account") }
        await runtime.maintain(record)
        let refusal = UnavailableReason("“no account”", isTransient: false)
        #expect(runtime.volumes.storage.successorRefusal == refusal)
        server.state.withLock { $0.dryRunError = nil }
        await runtime.maintain(record)
        #expect(runtime.volumes.storage.successorRefusal == nil)
    }

    @Test
    func `a joining member's Pod gets the client Service's selector label only once scheduled`()
        async throws
    {
        let (runtime, label) = (makeRuntime(makeRecords()), "etcd-operator.dev/incarnation")
        var record = launchedRecord()
        record.allocateMember(in: .init(member: "db-3", domain: "db-peers.default.svc"))
        for _ in 0..<2 { await runtime.maintain(record) }
        var joining = try #require(pod("db-3"))
        #expect(joining.labels[label] == nil)
        joining["spec", "nodeName"] = "a"
        server.put(.pods, joining)
        await runtime.maintain(record)
        #expect(pod("db-3")?.labels[label] == "1")
    }

    @Test
    func `the advice for an unschedulable Pod with a pending PVC names the storage class`()
        async throws
    {
        server.put(.nodes, Nodes.all[0])
        let runtime = makeRuntime(makeRecords())
        var record = newRecord()
        record.accepted.spec.storage.storageClassName = "fast"
        await runtime.maintain(record)
        var unbound = try #require(server.all(.claims).first)
        unbound["status", "phase"] = "Pending"
        server.put(.claims, unbound)
        var pending = try #require(pod("db-0"))
        pending["status", "conditions"] = [["type": "PodScheduled", "message": "any words"]]
        server.put(.pods, pending)
        try await runtime.refresh()
        let state = await runtime.volumes.reader.state(of: "db-0", in: record)
        guard case .unreachable(let absence) = state else {
            Issue.record("\(state)")
            return
        }
        #expect(absence.remedy == Remedy.provideVolume(storageClass: "fast"))
    }

    @Test(arguments: [("pod", "d", true), ("pod", "a", false), ("workPod", "a", true)])
    func `the backup work Pod drops an inherited nodeSelector that excludes its backup PVC's node`(
        field: String,
        node: String,
        keepsSelector: Bool
    ) async throws {
        let store = #""backup": {"store": {"pvc": {"claimName": "backups"}}}"#
        let cluster = try record(#""\#(field)": {"nodeSelector": {"pool": "new"}}, \#(store)"#)
        for known in Nodes.all { server.put(.nodes, known) }
        bind(["metadata": ["name": "backups"]], to: Nodes.host, node)
        await makeRuntime(makeRecords()).maintain(cluster)
        let work = try #require(pod("db-work"))
        #expect(work["spec", "nodeSelector"].isNull != keepsSelector)
    }
}
