import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import TestKit
import Testing

/// Stores objects by kind and name, with resource versions, and has a clock that tests advance.
final class RecordServer: APIServer {
    struct State {
        var objects: [String: Object] = [:]
        /// The key of each request so far.
        var requests: [String] = []
        var version = 0
        var losesNextResponse = false
        var now = Duration.zero
    }

    let state = Mutex(State())

    var record: Object { object("configmaps/orders-record") }
    var status: Object { object("etcdclusters/orders")["status"] }
    var events: [Object] {
        let all = state.withLock { $0.objects }
        return all.values.filter { $0["kind"].stringValue == "Event" }
    }

    func object(_ key: String) -> Object { state.withLock { $0.objects[key] ?? Object.null } }
    func advance(_ seconds: Int) { state.withLock { $0.now += Duration.seconds(seconds) } }
    func loseNextResponse() { state.withLock { $0.losesNextResponse = true } }
    func deleteRecord() { state.withLock { $0.objects["configmaps/orders-record"] = nil } }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        let result = state.withLock { RecordServer.handle(request, &$0) }
        return try result.get()
    }

    private static func handle(
        _ request: APIRequest,
        _ state: inout State
    ) -> Result<Object, APIError> {
        let key = "\(request.resource.plural)/\(request.name)"
        state.requests.append(key)
        let conflict = APIError(status: 409, message: "conflict")
        var new = request.body
        if let old = state.objects[key] {
            if request.verb == .get { return .success(old) }
            if request.verb == .create { return .failure(conflict) }
            if request.verb == .delete {
                return .success(state.objects.removeValue(forKey: key) ?? old)
            }
            let isStale = new.resourceVersion != old.resourceVersion
            if request.verb == .update, isStale { return .failure(conflict) }
            if request.verb == .mergePatch {
                new = old
                for (name, value) in request.body.fields { new[name] = value }
            }
        } else if request.verb != .create, request.verb != .apply {
            return .failure(APIError(status: 404, reason: "NotFound", message: "not found"))
        }
        state.version += 1
        new["metadata", "resourceVersion"] = .string(String(state.version))
        state.objects[key] = new
        guard state.losesNextResponse else { return .success(new) }
        state.losesNextResponse = false
        return .failure(APIError(status: 0, message: "timed out"))
    }
}

@Suite struct ConfigMapRecordsTests {
    private let server = RecordServer()
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private func resource(generation: Int64 = 1, replicas: Int64 = 3) -> Object {
        var object: Object = ["metadata": ["name": "orders", "namespace": "shop", "uid": "u1"]]
        object["metadata", "generation"] = .integer(generation)
        object["spec", "replicas"] = .integer(replicas)
        return object
    }

    /// The records of a newly started operator.
    private func makeRecords(status: Object = .null) -> ConfigMapRecords {
        let server = server
        let clocks = Clocks(
            monotonicNow: { server.state.withLock { $0.now } },
            wallNow: { Timestamp(seconds: 1000) }
        )
        var object = resource()
        object["status"] = status
        return ConfigMapRecords(resource: object, api: server, clocks: clocks, logger: logger)
    }

    private func record(source: String) -> ClusterRecord {
        ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "orders", namespace: "shop")),
            uid: "abc",
            token: "orders-abc",
            slots: [ClusterRecord.Slot(member: "orders-0", domain: "orders-peers.shop.svc")],
            source: source
        )
    }

    /// Does what a worker does first in a reconcile.
    @discardableResult
    private func readSpec(_ object: Object, _ records: ConfigMapRecords) async -> DeclaredSpec? {
        let specs = ResourceSpecs(records: records, logger: logger, resource: { object })
        return await specs.current(at: .zero)
    }

    @Test
    func `once a new operator loads the cluster record, the old operator can no longer save it`()
        async throws
    {
        let old = makeRecords()
        try await old.save(record(source: "first"))
        try await old.saveNodes(["orders-0": "node-1"])
        let new = makeRecords()
        let loaded = try await new.load()
        #expect(loaded?.source == "first")
        #expect(old.epoch == 1)
        #expect(new.epoch == 2)
        #expect(new.nodes == ["orders-0": "node-1"])

        let stored = server.record
        await #expect(throws: OperatorError.self) { try await old.save(record(source: "late")) }
        #expect(server.record == stored)
        let spec = await readSpec(resource(), old)
        #expect(spec == nil)
        server.deleteRecord()
        await #expect(throws: OperatorError.self) { try await old.save(record(source: "late")) }
        #expect(server.record.isNull)
    }

    @Test
    func `an operator's first save never overwrites an existing cluster record`() async throws {
        try await makeRecords().save(record(source: "first"))
        let stored = server.record
        let other = makeRecords()
        await #expect(throws: OperatorError.self) { try await other.save(record(source: "other")) }
        #expect(server.record == stored)
    }

    @Test
    func `saving or taking over the cluster record recovers from a lost API response`() async throws
    {
        let old = makeRecords()
        try await old.save(record(source: "first"))
        server.loseNextResponse()
        try await old.save(record(source: "second"))

        let new = makeRecords()
        server.loseNextResponse()
        await #expect(throws: OperatorError.self) { _ = try await new.load() }
        #expect(new.epoch == 0)
        let loaded = try await new.load()
        #expect(loaded?.source == "second")
        #expect(new.epoch == 3)
    }

    @Test
    func `a running operator recreates the cluster record's deleted ConfigMap from its own copy`()
        async throws
    {
        let records = makeRecords()
        await readSpec(resource(), records)
        try await records.save(record(source: "first"))
        try await records.saveStatus(
            edited(ClusterStatus()) { $0.clusterID = "c1" },
            creating: true
        )
        let data = server.record["data"]
        server.deleteRecord()
        let next = makeRecords(status: server.status)
        let loaded = try await next.load()
        #expect(loaded == nil)
        server.advance(30)
        await readSpec(resource(), records)
        for key in ["cluster.json", "epoch", "nodes"] {
            #expect(server.record["data", key] == data[key])
        }
    }

    @Test func `the status has the generation of the spec that was last read`() async throws {
        let records = makeRecords()
        var status = edited(ClusterStatus()) { $0.observedGeneration = 1 }
        status.set(.ready, .true, reason: "Ready", message: "", at: Timestamp(seconds: 1))
        await readSpec(resource(generation: 7), records)
        try await records.saveStatus(status, creating: true)
        await readSpec(resource(generation: 8), records)
        #expect(server.status["observedGeneration"].intValue == 7)
        // That reconcile left the status unchanged, so the worker saved nothing.
        await readSpec(resource(generation: 8), records)
        #expect(server.status["observedGeneration"].intValue == 8)
        let ready = server.object("etcdclusters/orders").condition("Ready")
        #expect(ready["observedGeneration"].intValue == 8)
    }

    @Test
    func `frequent changes to backup and replication progress do not delay other status updates`()
        async throws
    {
        let records = makeRecords()
        await readSpec(resource(), records)
        var status = ClusterStatus()
        for revision in Int64(1)...40 {
            status.standby = edited(StandbyStatus(source: "a")) { $0.revision = revision }
            status.backup = edited(BackupStatus(store: "s")) {
                $0.log = BackupStatus.Log(first: 1, revision: revision, time: nil, message: nil)
            }
            try await records.saveStatus(status, creating: true)
        }
        status.readyReplicas = 3
        try await records.saveStatus(status, creating: true)
        #expect(server.status["readyReplicas"].intValue == 3)
    }

    @Test func `a status update that changes only etcd's revision is written after a delay`()
        async throws
    {
        let records = makeRecords()
        await readSpec(resource(), records)
        try await records.saveStatus(edited(ClusterStatus()) { $0.revision = 1 }, creating: true)
        try await records.saveStatus(edited(ClusterStatus()) { $0.revision = 2 }, creating: true)
        #expect(server.status["revision"].intValue == 1)
        server.advance(10)
        await readSpec(resource(), records)
        #expect(server.status["revision"].intValue == 2)
        try await records.saveStatus(
            edited(ClusterStatus()) {
                $0.leader = "orders-0"
                $0.revision = 3
            },
            creating: true
        )
        #expect(server.status["revision"].intValue == 3)
    }

    @Test func `a flapping status is rate-limited, and its last state is written`() async throws {
        let records = makeRecords()
        await readSpec(resource(), records)
        for number in 1...100 {
            try await records.saveStatus(
                edited(ClusterStatus()) { $0.leader = "orders-\(number)" },
                creating: true
            )
        }
        #expect(server.status["leader"] == "orders-31")
        server.advance(10)
        await readSpec(resource(), records)
        #expect(server.status["leader"] == "orders-100")

        // Neither a new generation nor a cluster ID waits.
        await readSpec(resource(generation: 2), records)
        try await records.saveStatus(
            edited(ClusterStatus()) { $0.leader = "orders-0" },
            creating: true
        )
        #expect(server.status["observedGeneration"] == 2)
        try await records.saveStatus(
            edited(ClusterStatus()) { $0.clusterID = "c1" },
            creating: true
        )
        #expect(server.status["clusterID"] == "c1")

        // Nor does the first Ready after them, but a later one does.
        for (number, ready) in [Condition.Status.true, .false, .true].enumerated() {
            let status = edited(ClusterStatus()) {
                ($0.clusterID, $0.leader) = ("c1", "ready-\(number)")
                $0.set(.ready, ready, reason: "Test", message: "", at: Timestamp(seconds: 1))
            }
            try await records.saveStatus(status, creating: true)
            #expect(server.status["leader"] == "ready-0")
        }
    }

    @Test func `a flood of Events does not displace those with another reason`() async throws {
        let records = makeRecords()
        func emit(_ reason: String, _ number: Int) async throws {
            let event = ClusterAPI.Event(
                time: Timestamp(seconds: 1),
                cluster: nil,
                type: .warning,
                reason: reason,
                message: "text \(number)"
            )
            try await records.appendEvent(event)
        }
        for number in 0..<50 { try await emit("Frequent", number) }
        #expect(server.events.count == 16)
        try await emit("Rare", 0)
        #expect(server.events.count == 17)
        server.advance(60)
        for number in 50..<60 { try await emit("Frequent", number) }
        #expect(server.events.count == 18)
    }

    @Test func `an invalid spec is reported once, and the last accepted spec stays in effect`()
        async throws
    {
        let records = makeRecords()
        let invalid = resource(replicas: -1)
        await readSpec(invalid, records)
        let none = await readSpec(invalid, records)
        #expect(none == nil)
        let ready = server.object("etcdclusters/orders").condition("Ready")
        #expect(ready["reason"].stringValue == "SpecRejected")
        #expect(server.events.count == 1)

        let known = record(source: "first")
        try await records.save(known)
        let kept = await readSpec(invalid, records)
        #expect(kept?.cluster == known.accepted)
        #expect(kept?.rejection?.hasPrefix("spec.replicas") == true)
    }

    @Test func `a repeated Event increments its count`() async throws {
        let records = makeRecords()
        let time = Timestamp(seconds: 1)
        let first = ClusterAPI.Event(
            time: time,
            cluster: nil,
            type: .normal,
            reason: "Test",
            message: "text"
        )
        var second = first
        second.time = Timestamp(seconds: 2)
        second.follow(first)
        try await records.appendEvent(first)
        try await records.appendEvent(second)
        #expect(server.events.count == 1)
        #expect(server.events.first?["count"].intValue == 2)
    }
}
