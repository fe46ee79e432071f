import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import Testing

/// Stores objects by resource and name. No Pod gets an address, so no agent is ever contacted.
private final class ObjectServer: APIServer {
    let stored = Mutex<[String: Object]>([:])

    func object(_ key: String) -> Object? { stored.withLock { $0[key] } }

    func put(_ object: Object?, at key: String) { stored.withLock { $0[key] = object } }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        let key = "\(request.resource.kind)/\(request.name)"
        if request.verb == .create || request.verb == .apply { put(request.body, at: key) }
        if request.verb == .list {
            let all = stored.withLock { $0 }
            return ["items": .list(all.filter { $0.key.hasPrefix(key) }.map { $0.value })]
        }
        guard let found = object(key) else {
            throw APIError(status: 404, reason: "NotFound", message: "not found")
        }
        if request.verb == .delete { put(nil, at: key) }
        return found
    }
}

private func newRecord() -> ClusterRecord {
    let slots: [ClusterRecord.Slot] = (0..<3).map {
        ClusterRecord.Slot(member: "db-\($0)", domain: "db-peers.default.svc")
    }
    let cluster = EtcdCluster(metadata: Metadata(name: "db"))
    return ClusterRecord(cluster: cluster, uid: "u1", token: "t", slots: slots, source: "test")
}

@Suite struct ClusterObjectsTests {
    private let objects = ClusterObjects(newRecord(), owner: ["name": "db"])

    private func template(_ record: ClusterRecord, image: String) -> PodTemplate {
        PodTemplate(of: record.members[0], in: record, defaultImage: image)
    }

    @Test func `a member's PVC has no owner reference and starts at 4Gi`() {
        let claim = objects.claim(of: "db-0", .members(of: newRecord()))
        #expect(claim.name == "db-0-u1")
        #expect(claim["metadata", "ownerReferences"].isNull)
        #expect(claim["spec", "resources", "requests", "storage"].stringValue == "4Gi")
    }

    @Test func `the PodDisruptionBudget allows one of three voters to be evicted`() {
        #expect(objects.disruptionBudget["spec", "minAvailable"].intValue == 2)
    }

    @Test
    func `a member Pod mounts only its agent's TLS files, and has both node and anti-affinity`() {
        var record = newRecord()
        let affinity: Object = ["nodeAffinity": ["key": "value"]]
        record.applied.spec.pod.affinity = affinity.tree
        let pod = objects.pod(of: "db-0", template: template(record, image: "a"), pullPolicy: nil)
        let items = pod["spec", "volumes"].items[1]["secret", "items"].items
        let keys: [String] = items.compactMap { $0["key"].stringValue }
        #expect(keys == ["ca.crt", "tls.crt", "tls.key"])
        #expect(
            pod["spec", "affinity"].fields.keys.sorted() == ["nodeAffinity", "podAntiAffinity"]
        )
    }

    @Test func `a metrics port is no part of the Pod template, and older clusters have none`() {
        var record = newRecord()
        let before = template(record, image: "a")
        let pod = objects.pod(of: "db-0", template: before, pullPolicy: nil)
        #expect(pod.labels["etcd-operator.dev/metrics-port"] == nil)
        #expect(pod["spec", "containers"].items[0]["ports"].items.count == 2)
        record.applied.spec.settings.separateMetricsPort = true
        #expect(template(record, image: "a").fingerprint == before.fingerprint)
    }

    @Test func `an operator upgrade does not change a started member's Pod template`() {
        var record = newRecord()
        let before = template(record, image: "a").fingerprint
        #expect(template(record, image: "b").fingerprint != before)
        record.members[0].launch = MemberLaunchConfig(program: "a", sha256: "", arguments: [])
        #expect(template(record, image: "b").fingerprint == before)
    }
}

@Suite struct PodRuntimeTests {
    private let server = ObjectServer()

    /// Its caches stay empty, as if they lagged forever.
    private func makeRuntime() -> PodRuntime {
        let clocks = Clocks(monotonicNow: { .zero }, wallNow: { Timestamp(seconds: 0) })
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
            memberImage: "a",
            pullPolicy: nil,
            pods: { [] },
            claims: { [] },
            node: { _ in nil },
            annotations: { [:] },
            clocks: clocks,
            logger: logger
        )
        return PodRuntime(context: context, records: records)
    }

    @Test func `a deleted Pod is recreated, but a started member's PVC is not`() async {
        let runtime = makeRuntime()
        var record = newRecord()
        await runtime.maintain(record)
        #expect(server.object("PersistentVolumeClaim/db-1-u1") != nil)
        record.activity = .serving
        for index in record.members.indices { record.members[index].launched = true }
        server.put(nil, at: "Pod/db-0")
        server.put(nil, at: "PersistentVolumeClaim/db-1-u1")
        await runtime.maintain(record)
        await runtime.maintain(record)
        #expect(server.object("Pod/db-0") != nil)
        #expect(server.object("Pod/db-1") == nil)
        #expect(server.object("PersistentVolumeClaim/db-1-u1") == nil)
    }

    @Test func `another application's Service is reported and left alone`() async {
        let foreign: Object = ["metadata": ["name": "db"]]
        server.put(foreign, at: "Service/db")
        let runtime = makeRuntime()
        await runtime.maintain(newRecord())
        #expect(server.object("Service/db") == foreign)
        #expect(server.object("Pod/db-0") == nil)
        let state = await runtime.volumes.reader.state(of: "db-0", in: newRecord())
        #expect("\(state)".contains("Service db exists"))
    }
}

extension PodRuntimeTests {
    private func recordWithStore() -> ClusterRecord {
        var record = newRecord()
        var pvc = ClusterSpec.Backup.PVC()
        pvc.claimName = "backups"
        record.accepted.spec.backup.store.pvc = pvc
        return record
    }

    @Test
    func `a missing backup PVC is reported, and blocks the backup work Pod but not member Pods`()
        async throws
    {
        let runtime = makeRuntime()
        let record = recordWithStore()
        await runtime.maintain(record)
        try await runtime.refresh()
        #expect(server.object("Pod/db-0") != nil)
        #expect(server.object("Pod/db-work") == nil)
        let backups = WorkPodBackups(runtime)
        let absence = await backups.absence()
        #expect(absence?.message.contains("PersistentVolumeClaim backups does not exist") == true)
        let seen = await backups.observe(record.accepted.spec.backup)
        #expect(seen != nil)
    }

    private func volume(_ name: String, of pod: Object) -> Object {
        pod["spec", "volumes"].items.first { $0["name"].stringValue == name } ?? .null
    }

    @Test
    func
        `the backup work Pod starts while one of two stores lacks its PVC, and mounts it later`()
        async throws
    {
        var secret = ClusterSpec.Backup.SecretRef()
        secret.name = "ca"
        secret.key = "ca.crt"
        var azure = ClusterSpec.Backup.Azure()
        azure.account = "account"
        azure.container = "backups"
        azure.caSecretRef = secret
        var record = recordWithStore()
        record.accepted.spec.backup.secondary.store.azure = azure
        let runtime = makeRuntime()
        await runtime.maintain(record)
        let first = try #require(server.object("Pod/db-work"))
        #expect(first.labels["azure.workload.identity/use"] == "true")
        #expect(volume("store-secret-0", of: first)["secret", "optional"] == true)
        #expect(volume("store", of: first).isNull)

        server.put(["metadata": ["name": "backups"]], at: "PersistentVolumeClaim/backups")
        for _ in 0..<2 { await runtime.maintain(record) }
        let second = try #require(server.object("Pod/db-work"))
        #expect(volume("store", of: second)["persistentVolumeClaim"] == ["claimName": "backups"])
    }

    @Test(arguments: ["source", "backups"])
    func `a standby mounts its source's backup PVC read-only unless it also backs up to it`(
        name: String
    ) async throws {
        var pvc = ClusterSpec.Backup.PVC()
        pvc.claimName = name
        var standby = ClusterSpec.Standby()
        standby.cluster = "source"
        standby.store.pvc = pvc
        var record = recordWithStore()
        record.accepted.spec.standby = standby
        for claim in ["source", "backups"] {
            server.put(["metadata": ["name": .string(claim)]], at: "PersistentVolumeClaim/\(claim)")
        }
        await makeRuntime().maintain(record)
        let pod = try #require(server.object("Pod/db-work"))
        let mounts = pod["spec", "containers"].items[0]["volumeMounts"].items
            .filter { $0["mountPath"].stringValue == "/mnt/\(name)" }
        let readOnly: [Bool] = mounts.map { $0["readOnly"] == true }
        #expect(readOnly == [name == "source"])
        #expect(pod.labels["azure.workload.identity/use"] == nil)
    }

    @Test
    func
        `the backup work Pod is not in the peer Service, and its discarded PVC is replaced`()
        async throws
    {
        let runtime = makeRuntime()
        let record = recordWithStore()
        server.put(["metadata": ["name": "backups"]], at: "PersistentVolumeClaim/backups")
        await runtime.maintain(record)
        let pod = try #require(server.object("Pod/db-work"))
        #expect(pod.labels["etcd-operator.dev/role"] == "work")
        #expect(pod.labels["etcd-operator.dev/incarnation"] == nil)
        let peers = try #require(server.object("Service/db-peers"))
        let member = try #require(server.object("Pod/db-0"))
        let selector: [String: String] = peers["spec", "selector"].stringFields
        let selectsMember = selector.allSatisfy { member.labels[$0.key] == $0.value }
        let selectsWork = selector.allSatisfy { pod.labels[$0.key] == $0.value }
        #expect(selectsMember)
        #expect(!selectsWork)

        let first = "PersistentVolumeClaim/db-work-u1-1"
        var claim = try #require(server.object(first))
        claim["metadata", "labels", "etcd-operator.dev/trash"] = "true"
        server.put(claim, at: first)
        await runtime.maintain(record)
        await runtime.maintain(record)
        let volume = server.object("Pod/db-work")?["spec", "volumes"].items.first
        #expect(volume?["persistentVolumeClaim", "claimName"].stringValue == "db-work-u1-2")
        #expect(server.object(first) != nil)
    }

    @Test
    func
        `a new etcd image in the spec does not change the backup work Pod before it is rolled out`()
        async throws
    {
        let runtime = makeRuntime()
        var record = recordWithStore()
        server.put(["metadata": ["name": "backups"]], at: "PersistentVolumeClaim/backups")
        await runtime.maintain(record)
        let pod = try #require(server.object("Pod/db-work"))
        record.accepted.spec.engine = .etcd(version: "3.6", binary: "", image: "missing:1")
        await runtime.maintain(record)
        #expect(server.object("Pod/db-work") == pod)
    }

    @Test func `an EtcdBackup belongs to the cluster that it names in its namespace`() {
        var own: Object = ["metadata": ["name": "a", "namespace": "default"]]
        own["spec", "cluster"] = "db"
        var other = own
        other["metadata", "namespace"] = "other"
        let requests = EtcdBackup.requests(for: ClusterName(name: "db"), in: [own, other])
        #expect(requests.count == 1)
    }

    @Test func `every EtcdBackup keeps its backup, except those of backup create`() {
        let prefixes: [String: String?] = ["git": nil, "hook-x": "hook-", "db-x": "db-"]
        var objects: [Object] = []
        for (name, prefix) in prefixes {
            var object: Object = ["metadata": ["name": .string(name), "namespace": "default"]]
            if let prefix { object["metadata", "generateName"] = .string(prefix) }
            object["spec", "cluster"] = "db"
            objects.append(object)
        }
        let kept = EtcdBackup.keptNames(for: ClusterName(name: "db"), in: objects)
        #expect(kept == ["git", "hook-x"])
    }
}
