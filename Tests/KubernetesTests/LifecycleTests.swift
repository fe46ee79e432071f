import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import TestKit
import Testing

/// Stores objects by kind and name. Of a patch, it applies only labels and annotations.
final class LifecycleServer: APIServer {
    struct State {
        var objects: [String: Object] = [:]
        var patches: [Object] = []
        /// The name of each applied Service.
        var applied: [String] = []
        var refusesServices = false
        var refusesPatches = false
        var refusesNewClaims = false
        var dryRunError: APIError?
        /// Admission refuses the Pods that name this ServiceAccount.
        var missingAccount: String?
        /// Admission gives a dry run's Pod this node selector, as for a RuntimeClass.
        var addedSelector: Object?
        var isDown = false
        var seconds: Int64 = 0
    }

    let state = Mutex(State())

    var patches: [Object] { state.withLock { $0.patches } }
    var seconds: Int64 { state.withLock { $0.seconds } }

    func all(_ resource: APIResource) -> [Object] {
        let objects = state.withLock { $0.objects }
        let found: [Object] = objects.compactMap { entry in
            entry.key.hasPrefix("\(resource.kind)/") ? entry.value : nil
        }
        return found.sorted { $0.name < $1.name }
    }

    func put(_ resource: APIResource, _ object: Object) {
        state.withLock { $0.objects["\(resource.kind)/\(object.name)"] = object }
    }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        if state.withLock({ $0.isDown }) { throw APIError(status: 503, message: "unavailable") }
        if request.verb == .create, request.resource == .claims,
            state.withLock({ $0.refusesNewClaims })
        {
            throw APIError(status: 403, message: "exceeded quota")
        }
        if request.query["dryRun"] != nil {
            if let error = state.withLock({ $0.dryRunError }) { throw error }
            var admitted = request.body
            if let selector = state.withLock({ $0.addedSelector }) {
                admitted["spec", "nodeSelector"] = selector
            }
            if all(.pods).contains(where: { $0.name == admitted.name }) {
                throw APIError(status: 409, reason: "AlreadyExists", message: "already exists")
            }
            return admitted
        }
        if let account = state.withLock({ $0.missingAccount }), request.verb == .create,
            request.body["spec", "serviceAccountName"].stringValue == account
        {
            throw APIError(status: 403, message: "serviceaccount \"\(account)\" not found")
        }
        if request.verb == .list {
            let selector = request.query["labelSelector"] ?? ""
            return ["items": .list(all(request.resource).filter { Self.matches($0, selector) })]
        }
        if request.verb == .mergePatch {
            state.withLock { $0.patches.append(request.body) }
            let isRefused = state.withLock { $0.refusesPatches }
            if isRefused { throw APIError(status: 403, message: "not expandable") }
        } else if request.verb != .get, request.verb != .delete {
            var stored = request.body
            if request.verb == .apply, request.resource == .services {
                let isRefused = state.withLock { $0.refusesServices }
                if isRefused { throw APIError(status: 403, message: "exceeded quota") }
                state.withLock { $0.applied.append(request.name) }
                stored["metadata", "resourceVersion"] = "applied"
            }
            put(request.resource, stored)
        }
        let key = "\(request.resource.kind)/\(request.name)"
        guard var found = state.withLock({ $0.objects[key] }) else {
            throw APIError(status: 404, reason: "NotFound", message: "not found")
        }
        if request.verb == .mergePatch {
            for part in ["labels", "annotations"] {
                for (name, value) in request.body["metadata", part].fields {
                    found["metadata", part, name] = value
                }
            }
            put(request.resource, found)
        } else if request.verb == .delete {
            guard request.body["preconditions", "uid"].stringValue == found.uid else {
                throw APIError(status: 409, message: "another UID")
            }
            state.withLock { $0.objects[key] = nil }
        }
        return found
    }

    private static func matches(_ object: Object, _ selector: String) -> Bool {
        for term in selector.split(separator: ",") {
            let parts: [String] = term.split(separator: "=").map { String($0) }
            guard let value = object.labels[parts[0]] else { return false }
            if parts.count == 2, parts[1] != value { return false }
        }
        return true
    }
}

@Suite struct LifecycleTests {
    let server = LifecycleServer()
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    var clocks: Clocks {
        let server = server
        return Clocks(
            monotonicNow: { Duration.seconds(server.seconds) },
            wallNow: { Timestamp(seconds: server.seconds) }
        )
    }

    func newRecord() -> ClusterRecord {
        let slots: [ClusterRecord.Slot] = (0..<3).map {
            ClusterRecord.Slot(member: "db-\($0)", domain: "db-peers.default.svc")
        }
        let cluster = EtcdCluster(metadata: Metadata(name: "db"))
        return ClusterRecord(cluster: cluster, uid: "u1", token: "t", slots: slots, source: "test")
    }

    func makeRecords() -> ConfigMapRecords {
        var resource: Object = ["metadata": ["name": "db", "namespace": "default"]]
        resource["spec", "replicas"] = 3
        resource["apiVersion"] = "etcd-operator.dev/v1alpha1"
        resource["kind"] = "EtcdCluster"
        server.put(.etcdClusters, resource)
        return ConfigMapRecords(resource: resource, api: server, clocks: clocks, logger: logger)
    }

    func makeRuntime(_ records: ConfigMapRecords) -> PodRuntime {
        PodRuntime(context: makeContext(), records: records)
    }

    func makeContext() -> ClusterContext {
        let server = server
        var context = ClusterContext(
            name: ClusterName(name: "db"),
            api: server,
            owner: ["name": "db"],
            memberImage: "a",
            pullPolicy: nil,
            pods: { server.all(.pods) },
            claims: { server.all(.claims) },
            node: { name in server.all(.nodes).first { $0.name == name } },
            annotations: { [:] },
            clocks: clocks,
            logger: logger
        )
        context.nodes = { server.all(.nodes) }
        return context
    }

    /// A bound PVC of 4Gi.
    func claim(of member: String, isTrashed: Bool = false) -> Object {
        let record = newRecord()
        let objects = ClusterObjects(record, owner: ["name": "db"])
        var claim = objects.claim(of: member, .members(of: record))
        claim["status", "phase"] = "Bound"
        if isTrashed { claim["metadata", "labels", "etcd-operator.dev/trash"] = "true" }
        return claim
    }

    @Test
    func `rebuilding a lost cluster record waits for a new Pod on each PVC not labeled as trash`()
        async
    {
        server.put(.claims, claim(of: "db-0", isTrashed: true))
        server.put(.claims, claim(of: "db-3"))
        let leftovers = await makeRuntime(makeRecords()).volumes.reader.leftovers()
        let pods: [String] = server.all(.pods).map { $0.name }
        #expect(pods == ["db-3"])
        #expect(leftovers.rebuilt == nil)
        #expect(leftovers.descriptions.last?.contains("Pod db-3 is not running") == true)
        #expect(leftovers.remedy == nil)
    }

    @Test func `PVCs that are left without a record get a command only if none has a volume`() async
    {
        var unbound = claim(of: "db-0")
        (unbound["spec", "volumeName"], unbound["status", "phase"]) = (.null, "Pending")
        server.put(.claims, unbound)
        let alone = await makeRuntime(makeRecords()).volumes.reader.leftovers()
        #expect(alone.remedy == .deleteUnboundClaims([unbound.name]))
        server.put(.claims, claim(of: "db-1"))
        #expect(await makeRuntime(makeRecords()).volumes.reader.leftovers().remedy == nil)
    }

    @Test func `a Service is applied again only after it has changed`() async throws {
        let (records, record) = (makeRecords(), newRecord())
        try await records.save(record)
        let runtime = makeRuntime(records)
        for _ in 0..<2 {
            await runtime.maintain(record)
            server.state.withLock { $0.seconds += 60 }
        }
        #expect(server.state.withLock { $0.applied } == ["db-peers", "db"])
        var edited = try #require(server.all(.services).first)
        edited["metadata", "resourceVersion"] = "edited"
        server.put(.services, edited)
        await runtime.maintain(record)
        #expect(server.state.withLock { $0.applied } == ["db-peers", "db", "db"])
    }

    @Test func `a status with a cluster ID prevents bootstrapping a new cluster`() async throws {
        let fresh = await makeRuntime(makeRecords()).volumes.reader.leftovers()
        #expect(fresh.descriptions.isEmpty)
        let records = makeRecords()
        try await records.saveStatus(
            edited(ClusterStatus()) { $0.clusterID = "c1" },
            creating: true
        )
        let leftovers = await makeRuntime(records).volumes.reader.leftovers()
        #expect(leftovers.descriptions.count == 1)
    }

    @Test
    func `a cluster record rollback is detected if a Pod has seen a newer operator or record`() {
        let record = newRecord()
        let first = RollbackCheck(record, epoch: 4, hasSentOrders: false)
        #expect(first.evidence(from: "db-0", epoch: 3, copy: .init(record)) == nil)
        #expect(first.evidence(from: "db-0", epoch: 4, copy: nil) != nil)
        var newer = record
        newer.nextOrdinal += 1
        #expect(first.evidence(from: "db-0", epoch: 3, copy: .init(newer)) != nil)
        let later = RollbackCheck(record, epoch: 4, hasSentOrders: true)
        #expect(later.evidence(from: "db-0", epoch: 4, copy: nil) == nil)
        #expect(later.evidence(from: "db-0", epoch: 5, copy: nil) != nil)
    }

    @Test
    func `a cluster record rollback is detected if a Pod's copy shows a later quorum recovery`() {
        var record = newRecord()
        let recovery = Recovery(why: "a majority is lost", at: Timestamp(seconds: 0))
        record.activity = .rebuilding(.switching(recovery, nil))
        let check = RollbackCheck(record, epoch: 4, hasSentOrders: false)
        #expect(check.evidence(from: "db-3", epoch: 3, copy: .init(record)) == nil)
        var recovered = record
        recovered.incarnation += 1
        #expect(check.evidence(from: "db-3", epoch: 3, copy: .init(recovered)) != nil)
    }

    @Test
    func `the operator refuses to reconcile or reload a cluster record that was rolled back`()
        async throws
    {
        let records = makeRecords()
        try await records.save(newRecord())
        await #expect(throws: OperatorError.self) { try await records.refuseRollback(because: "x") }
        await makeRuntime(records).maintain(newRecord())
        #expect(server.all(.claims).isEmpty)
        let next = makeRecords()
        await #expect(throws: OperatorError.self) { _ = try await next.load() }
    }

    @Test
    func `a cluster record's history still excludes rolled-back revisions after later writes`()
        throws
    {
        var old = RecordRevisions()
        old.advance(at: Timestamp(seconds: 1))
        var dropped = old
        dropped.advance(at: Timestamp(seconds: 2))
        #expect(!old.includes(dropped.latest))
        for seconds: Int64 in [3, 4] {
            old.skip(to: Timestamp(seconds: seconds))
            old.advance(at: Timestamp(seconds: seconds))
        }
        #expect(old.text == "1001 3000 3002 4000 4001")
        let stored = try #require(RecordRevisions(text: old.text))
        #expect(stored == old)
        #expect(!stored.includes(dropped.latest))
        #expect(stored.includes(1_000) && stored.includes(3_001))
        for text in ["", "x", "1 2", "3 2 4"] { #expect(RecordRevisions(text: text) == nil) }
    }

    @Test(arguments: [true, false])
    func `a cluster record rollback is detected from a PVC created under a later record version`(
        isRolledBack: Bool
    )
        async throws
    {
        let first = makeRecords()
        try await first.save(newRecord())
        let old = try #require(server.all(.configMaps).first)
        server.state.withLock { $0.seconds = 1 }
        try await first.save(newRecord())
        await makeRuntime(first).maintain(newRecord())
        if isRolledBack { server.put(.configMaps, old) }
        server.state.withLock { $0.seconds = 2 }
        let second = makeRecords()
        _ = try await second.load()
        await makeRuntime(second).maintain(newRecord())
        #expect(second.isSuperseded == isRolledBack)
    }

    @Test func `PVCs grow but never shrink, and each refusal is reported once`() async {
        var record = newRecord()
        for member in record.members { server.put(.claims, claim(of: member.name)) }
        let runtime = makeRuntime(makeRecords())
        record.accepted.spec.storage.size = Quantity(bytes: 2 << 30)
        await runtime.maintain(record)
        #expect(server.patches.isEmpty)
        server.state.withLock { $0.refusesPatches = true }
        record.accepted.spec.storage.size = Quantity(bytes: 64 << 30)
        for seconds: Int64 in [0, 1, 60] {
            server.state.withLock { $0.seconds = seconds }
            await runtime.maintain(record)
        }
        let sizes: [Object] = server.patches.map { $0["spec", "resources", "requests", "storage"] }
        #expect(sizes == [Object](repeating: "64Gi", count: 6))
        #expect(server.all(.events).count == 3)
        #expect(
            runtime.upkeepNotes.map(\.reason) == [Reason](repeating: .expansionRefused, count: 3)
        )
    }

    @Test func `a PVC labeled as trash expires after a day, unless a current member owns it`()
        async throws
    {
        for member in ["db-0", "db-7"] {
            var trashed = claim(of: member, isTrashed: true)
            let key = "etcd-operator.dev/trashed-at"
            trashed["metadata", "annotations", key] = "1970-01-01T00:00:00Z"
            server.put(.claims, trashed)
        }
        server.put(.claims, claim(of: "db-8", isTrashed: true))
        let runtime = makeRuntime(makeRecords())
        await runtime.placement.reserve(newRecord())
        server.state.withLock { $0.seconds = 86_399 }
        let early = await runtime.volumes.reader.expiredTrash(of: newRecord())
        #expect(early.isEmpty)
        server.state.withLock { $0.seconds = 86_400 }
        let paths: [String] = await runtime.volumes.reader.expiredTrash(of: newRecord()).map {
            $0.path
        }
        #expect(paths == ["PVC db-7-u1"])
        await #expect(throws: OperatorError.self) {
            try await runtime.volumes.storage.purge("PVC db-0-u1")
        }
        try await runtime.volumes.storage.purge("PVC db-7-u1")
        let left: [String] = server.all(.claims).map { $0.name }
        #expect(left == ["db-0-u1", "db-8-u1"])
    }
}
