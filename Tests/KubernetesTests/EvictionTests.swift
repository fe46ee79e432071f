import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import Testing

/// Stores objects by kind and name, and keeps their status across an apply. It is also the clock.
private final class EvictionServer: APIServer {
    private let stored = Mutex<[String: Object]>([:])
    private let time = Mutex<Duration>(.zero)

    var now: Duration { time.withLock { $0 } }

    var minAvailable: Int64? {
        object("PodDisruptionBudget/db")?["spec", "minAvailable"].intValue
    }

    func advance(by duration: Duration) { time.withLock { $0 += duration } }

    func object(_ key: String) -> Object? { stored.withLock { $0[key] } }

    func edit(_ key: String, _ change: (inout Object) -> Void) {
        var edited = object(key) ?? .null
        change(&edited)
        put(edited, at: key)
    }

    private func put(_ object: Object?, at key: String) { stored.withLock { $0[key] = object } }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        let key = "\(request.resource.kind)/\(request.name)"
        if request.verb == .create || request.verb == .apply {
            var body = request.body
            body["status"] = object(key)?["status"] ?? .null
            put(body, at: key)
        }
        guard let found = object(key) else {
            throw APIError(status: 404, reason: "NotFound", message: "not found")
        }
        if request.verb == .delete { put(nil, at: key) }
        return found
    }
}

@Suite struct EvictionTests {
    private let server = EvictionServer()
    private let record = ClusterRecord(
        cluster: EtcdCluster(metadata: Metadata(name: "db")),
        uid: "u1",
        token: "t",
        slots: (0..<3).map { ClusterRecord.Slot(member: "db-\($0)", domain: "db-peers") },
        source: "test"
    )

    /// Starts an operator, which maintains the cluster once.
    private func start(image: String = "a") async -> PodRuntime {
        let server = self.server
        let clocks = Clocks(monotonicNow: { server.now }, wallNow: { Timestamp(seconds: 0) })
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let resource: Object = ["metadata": ["name": "db", "namespace": "default"]]
        let records = ConfigMapRecords(
            resource: resource,
            api: server,
            clocks: clocks,
            logger: logger
        )
        let context = ClusterContext(
            name: ClusterName(name: "db"),
            api: server,
            owner: ["name": "db"],
            memberImage: image,
            pullPolicy: nil,
            pods: { [] },
            claims: { [] },
            node: { _ in nil },
            annotations: { [:] },
            clocks: clocks,
            logger: logger
        )
        let runtime = PodRuntime(context: context, records: records)
        await runtime.maintain(record)
        return runtime
    }

    @Test func `the PDB blocks evictions briefly when the operator itself disrupts a member`()
        async throws
    {
        let first = await start()
        let awaited = try await first.admitDisruption(of: "db-0", relyingOn: ["db-1", "db-2"])
        #expect(awaited == nil)
        await first.maintain(record)
        #expect(server.minAvailable == 3)
        let second = await start()
        #expect(server.minAvailable == 3)
        server.advance(by: .seconds(20))
        var paused = record
        paused.accepted.spec.paused = true
        await second.maintain(paused)
        #expect(server.minAvailable == 2)
    }

    @Test
    func `the PDB keeps blocking evictions while a removed voter's Pod still exists`()
        async throws
    {
        let runtime = await start()
        _ = try await runtime.admitDisruption(of: "db-0", relyingOn: ["db-1", "db-2"])
        var shrunk = record
        let now = Timestamp(seconds: 0)
        shrunk.members[0].departure = MemberRemoval(.scaledDown, "", at: now, unlistedAt: now)
        await runtime.maintain(shrunk)
        #expect(server.minAvailable == 3)
    }

    @Test(arguments: [(1, 2), (2, 2)] as [(Int, Int64)])
    func `the PodDisruptionBudget covers a learner before its promotion`(
        voters: Int,
        minimum: Int64
    ) async {
        var growing = record
        growing.members = Array(growing.members.prefix(voters + 1))
        growing.members[voters].isVoter = false
        growing.members[voters].hasLog = true
        let learner = growing.members[voters]
        await start().maintain(growing)
        #expect(server.minAvailable == minimum)
        let objects = ClusterObjects(growing, owner: ["name": "db"])
        let template = PodTemplate(of: learner, in: growing, defaultImage: "a")
        let pod = objects.pod(of: learner.name, template: template, pullPolicy: nil)
        #expect(pod.labels["etcd-operator.dev/voter"] == "true")
    }

    @Test
    func `the operator does not disrupt a member while another is being evicted or deleted`()
        async throws
    {
        let runtime = await start()
        server.edit("PodDisruptionBudget/db") { $0["status", "disruptedPods", "db-1"] = "now" }
        server.edit("Pod/db-2") { $0["metadata", "deletionTimestamp"] = "now" }
        for other in ["db-1", "db-2"] {
            let awaited = try await runtime.admitDisruption(of: "db-0", relyingOn: [other])
            #expect(awaited?.hasPrefix(other) == true)
        }
        await runtime.maintain(record)
        #expect(server.minAvailable == 2)
    }

    @Test
    func `a cluster that never ran applies a corrected image, Pod spec and storage class`() async {
        _ = await start(image: "missing")
        let running: Object = ["name": "member", "state": ["running": ["startedAt": "now"]]]
        server.edit("Pod/db-0") { $0["status", "containerStatuses"] = [running] }
        server.edit("PersistentVolumeClaim/db-0-u1") { $0["status", "phase"] = "Pending" }
        let runtime = await start(image: "a")
        var edited = record
        edited.applied.spec.pod.nodeSelector = ["disk": "ssd"]
        edited.accepted.spec.storage.storageClassName = "fast"
        for _ in 0..<3 { await runtime.maintain(edited) }
        let pod = server.object("Pod/db-0") ?? .null
        #expect(pod["spec", "containers"].items.first?["image"].stringValue == "a")
        #expect(pod["spec", "nodeSelector"].stringFields == ["disk": "ssd"])
        let claim = server.object("PersistentVolumeClaim/db-0-u1") ?? .null
        #expect(claim["spec", "storageClassName"].stringValue == "fast")
    }

    @Test
    func `during a rollout, a new member gets the new Pod settings before existing members do`() {
        var record = self.record
        record.members[0].launch = MemberLaunchConfig(program: "a", sha256: "", arguments: [])
        record.allocateMember(in: ClusterRecord.Slot(member: "db-3", domain: "db-peers"))
        var target = record.accepted
        target.spec.pod.nodeSelector = ["disk": "ssd"]
        record.rollout = Rollout(target: target, goal: target, program: "a", sha256: "")
        let voter = PodTemplate(of: record.members[0], in: record, defaultImage: "a")
        let joiner = PodTemplate(of: record.members[3], in: record, defaultImage: "a")
        #expect(voter.settings.isDefault)
        #expect(joiner.settings == target.spec.pod)
        record.rollout?.halted = "it failed"
        let afterHalt = PodTemplate(of: record.members[3], in: record, defaultImage: "a")
        #expect(afterHalt.settings.isDefault)
    }
}
