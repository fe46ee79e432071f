import Agent
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

extension LifecycleTests {
    private static let store = """
        "backup": {"schedule": "", "continuous": {"enabled": false},
          "store": {"pvc": {"claimName": "backups"}}}
        """

    private func served(_ fields: String) throws -> Object {
        let text = #"{"metadata": {"name": "db", "namespace": "default"}, "spec": {\#(fields)}}"#
        return try Object(json: Array(text.utf8))
    }

    /// A new cluster with these JSON fields in its spec.
    func record(_ fields: String) throws -> ClusterRecord {
        let decoded = EtcdCluster.decode(served: try served(fields).tree)
        var record = newRecord()
        record.accepted = try #require(decoded.resource, "\(decoded.problems)")
        record.applied = record.accepted
        server.put(.claims, ["metadata": ["name": "backups"]])
        return record
    }

    private func container(of name: String) throws -> Object {
        try #require(pod(name))["spec", "containers"].items[0]
    }

    private func requestedSizes() -> [Object] {
        server.all(.claims).map { $0["spec", "resources", "requests", "storage"] }.filter {
            !$0.isNull
        }
    }

    @Test
    func `a new cluster has resource requests, small volumes and evictable Pods`() async throws {
        await makeRuntime(makeRecords()).maintain(try record(Self.store))
        #expect(
            try container(of: "db-0")["resources"] == [
                "requests": ["cpu": "100m", "memory": "128Mi"]
            ]
        )
        #expect(
            try container(of: "db-work")["resources"] == [
                "requests": ["cpu": "50m", "memory": "64Mi"]
            ]
        )
        #expect(requestedSizes() == ["4Gi", "4Gi", "4Gi", "4Gi"])
        for pod in server.all(.pods) {
            #expect(pod.annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] == "true")
        }
    }

    @Test func `a cluster whose volumes do not grow gets their full size at once`() async throws {
        var old = try record(Self.store)
        old.defaults.growsVolumes = false
        await makeRuntime(makeRecords()).maintain(old)
        #expect(requestedSizes() == ["32Gi", "32Gi", "32Gi", "32Gi"])
    }

    @Test
    func
        `the backup work Pod uses spec.workPod's settings, and inherits the members' memory limit`()
        async throws
    {
        let settings = """
            "pod": {"resources": {"requests": {"memory": "9Gi"}, "limits": {"memory": "9Gi"}},
                "nodeSelector": {"pool": "etcd"}, "tolerations": [{"key": "etcd"}],
                "env": [{"name": "A", "value": "1"}, {"name": "B", "value": "1"}],
                "sidecars": [{"name": "shipper"}]},
            "workPod": {"nodeSelector": {"pool": "batch"}, "env": [{"name": "B", "value": "2"}],
                "volumeSize": "1Gi"},
            "image": "pinned",
            """
        await makeRuntime(makeRecords()).maintain(try record(settings + Self.store))
        let (member, work) = (
            try #require(pod("db-0"))["spec"], try #require(pod("db-work"))["spec"]
        )
        #expect(member["containers"].items.map { $0["image"] } == ["pinned", .null])
        #expect(work["containers"].items.map { $0["image"] } == ["a"])
        #expect(work["nodeSelector"] == ["pool": "batch"] && work["tolerations"].isNull)
        let resources = try container(of: "db-work")["resources"]
        #expect(resources["requests", "memory"] == "64Mi" && resources["limits", "memory"] == "9Gi")
        let variables = try container(of: "db-work")["env"].items.filter {
            ["A", "B"].contains($0["name"])
        }
        #expect(variables.map { $0["value"] } == ["1", "2"])
        #expect(requestedSizes().last == "1Gi")
    }

    @Test func `common labels are added to and removed from every object without a restart`()
        async throws
    {
        var record = try record(
            #""commonLabels": {"team": "a", "tier": "x"}, "pod": {"labels": {"tier": "own"}},"#
                + #""networkPolicy": {"enabled": true},"#
                + Self.store
        )
        let records = makeRecords()
        let runtime = makeRuntime(records)
        let kinds: [APIResource] = [
            .pods, .claims, .services, .secrets, .configMaps, .disruptionBudgets, .networkPolicies,
        ]
        func reconcile() async throws -> [Object] {
            try await records.save(record)
            await runtime.maintain(record)
            return kinds.flatMap(server.all).filter { $0.name != "backups" }
        }
        let first = try await reconcile()
        #expect(first.count == 15 && first.allSatisfy { $0.labels["team"] == "a" })
        var tagged = try #require(pod("db-0"))
        tagged["metadata", "labels", "other"] = "kept"
        server.put(.pods, tagged)

        record.accepted.spec.commonLabels = ["cost": "b"]
        record.accepted.spec.commonAnnotations = ["note": "n"]
        for object in try await reconcile() {
            #expect(object.labels["team"] == nil && object.labels["cost"] == "b", "\(object.name)")
            #expect(object.annotations["note"] == "n", "\(object.name)")
        }
        #expect(pod("db-0")?.labels["other"] == "kept" && pod("db-0")?.labels["tier"] == "own")
        let patches = server.patches.count
        _ = try await reconcile()
        #expect(server.patches.count == patches)
    }

    @Test func `a Pod's label follows its member's metrics port, without a new Pod`() async throws {
        let label = "etcd-operator.dev/metrics-port"
        var record = try record(Self.store)
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        let created = try #require(pod("db-0"))
        #expect(created.labels[label] == "2384")
        let ports = try container(of: "db-0")["ports"].items
        let port: Object = ["name": "etcd-metrics", "containerPort": 2384]
        #expect(ports.contains(port))
        let work = try #require(pod("db-work"))
        #expect(work.labels[label] == nil)
        for isOn in [false, true] {
            record.applied.spec.settings.separateMetricsPort = isOn
            await runtime.maintain(record)
            let current = try #require(pod("db-0"))
            let expected: String? = isOn ? "2384" : nil
            #expect(current.labels[label] == expected)
            #expect(current.uid == created.uid)
        }
    }

    @Test func `PVCs, the record and the keys are marked against pruning, also existing ones`()
        async throws
    {
        let key = "argocd.argoproj.io/sync-options"
        let record = try record(#""commonAnnotations": {"\#(key)": "Own=true"},"# + Self.store)
        let records = makeRecords()
        try await records.save(record)
        await makeRuntime(records).maintain(record)
        func isMarked(_ object: Object) -> Bool {
            object.annotations[key] == "Prune=false,Delete=false,Own=true"
                && object.annotations["kustomize.toolkit.fluxcd.io/prune"] == "disabled"
        }
        func unmarked() -> [String] {
            let kinds: [APIResource] = [.claims, .secrets, .configMaps]
            return kinds.flatMap(server.all).filter { !isMarked($0) }.map { $0.name }.sorted()
        }
        #expect(unmarked() == ["backups", "db-journal"])

        let pods = server.all(.pods)
        server.put(.claims, claim(of: "db-7", isTrashed: true))
        for kind in [APIResource.claims, .secrets] {
            for var object in server.all(kind) {
                object["metadata", "annotations", key] = .null
                server.put(kind, object)
            }
        }
        await makeRuntime(records).maintain(record)
        #expect(unmarked() == ["backups", "db-journal"])
        #expect(server.all(.pods) == pods)
    }

    @Test func `only the operator's own NetworkPolicy is deleted when it is turned off`()
        async throws
    {
        var record = try record(#""networkPolicy": {"enabled": true}"#)
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        let rules = try #require(server.all(.networkPolicies).first)["spec", "ingress"].items
        let ports: [[Object]] = rules.map { $0["ports"].items.map { $0["port"] } }
        #expect(ports == [[], [2379, 2380, 2381], [2379, 2384]])
        #expect(rules[2]["from"] == [["podSelector": [:]]])
        record.accepted.spec.networkPolicy.isEnabled = false
        await runtime.maintain(record)
        #expect(server.all(.networkPolicies).isEmpty)
        server.put(.networkPolicies, ["metadata": ["name": "db"]])
        await makeRuntime(makeRecords()).maintain(record)
        #expect(server.all(.networkPolicies).count == 1)
    }

    @Test(arguments: [true, false])
    func `an empty securityContext drops the user IDs, except in existing clusters`(isNew: Bool)
        async throws
    {
        let fields = #""pod": {"securityContext": {}}"#
        var record = try record(fields)
        record.defaults.honorsEmptySecurityContext = isNew
        let records = makeRecords()
        try await records.save(record)
        let resource = try served(fields)
        let declared = try #require(
            await ResourceSpecs(records: records, logger: logger) { resource }.current(at: .zero)
        )
        let warnings = try declared.resolve(record).warnings
        #expect(warnings.contains { $0.path == "spec.pod.securityContext" } == !isNew)
        record.applied = try declared.resolve(record).cluster
        await makeRuntime(records).maintain(record)
        #expect(try #require(pod("db-0"))["spec", "securityContext", "fsGroup"].isNull == isNew)
    }

    @Test func `an ephemeral cluster has no PVCs, and a lost member's Pod is not recreated`()
        async throws
    {
        var record = try record(#""storage": {"ephemeral": true},"# + Self.store)
        let records = makeRecords()
        try await records.save(record)
        let runtime = makeRuntime(records)
        await runtime.maintain(record)
        #expect(requestedSizes().isEmpty && server.all(.pods).count == 4)
        #expect(server.all(.pods).allSatisfy { $0["spec", "volumes"].items[0]["emptyDir"] == [:] })
        for object in server.all(.configMaps) + server.all(.secrets) {
            #expect(!object["metadata", "ownerReferences"].isNull, "\(object.name)")
        }
        record.members[0].launched = true
        server.state.withLock { $0.objects["Pod/db-0"] = nil }
        await runtime.maintain(record)
        #expect(server.all(.pods).map { $0.name } == ["db-1", "db-2", "db-work"])
    }

    @Test(arguments: [true, false])
    func `an ephemeral member is replaced for a Pod change, but not for a flag change`(
        isEphemeral: Bool
    ) {
        var record = launchedRecord()
        record.members[0].launch?.arguments = ["--compatibility=3.5"]
        var target = record.accepted
        target.spec.storage.isEphemeral = isEphemeral
        target.spec.settings.snapshotCount = 5
        record.beginRollout(to: target, program: "a", sha256: "", trustHash: nil)
        #expect(!record.cannotUpdateInPlace(record.members[0]))
        record.beginRollout(to: target, program: "b", sha256: "", trustHash: nil)
        #expect(record.cannotUpdateInPlace(record.members[0]) == isEphemeral)
        target.spec.pod.labels = ["a": "b"]
        record.beginRollout(to: target, program: "a", sha256: "", trustHash: nil)
        #expect(record.cannotUpdateInPlace(record.members[0]) == isEphemeral)
    }

    @Test(arguments: [
        ("", 0, 4), ("", 1, 4), ("", 2, 8), ("", 3, 16), ("", 100, 32),
        (#""maxSize": "10Gi""#, 3, 10), (#""maxSize": "2Gi""#, 0, 2), (#""quota": "256Mi""#, 0, 1),
        (#""size": "3Gi""#, 5, 3), (#""size": "3Gi", "maxSize": "20Gi""#, 1, 6),
    ])
    func `a volume's size doubles until it is at least four times the database, up to maxSize`(
        storage: String,
        databaseGi: Int,
        expectedGi: Int
    ) throws {
        let sizes = VolumeSizes.members(of: try record(#""storage": {\#(storage)}"#))
        let need = VolumeSizes.need(forDatabase: Int64(databaseGi) << 30)
        #expect(sizes.size(for: need).bytes == Int64(expectedGi) << 30)
    }

    @Test func `a half-full volume doubles in size, unless its file system is shared`() {
        let sizes = VolumeSizes.members(of: newRecord())
        let grown = [3, 1, 70].map { (free: Int64) in
            sizes.size(for: VolumeSizes.need(capacity: 4 << 30, free: free << 30)).bytes >> 30
        }
        #expect(grown == [4, 8, 4])
    }

    @Test
    func `a refused PVC expansion is reported, and new members get the larger size`() async throws {
        var record = newRecord()
        record.members[0].launched = true
        server.put(.claims, claim(of: "db-0"))
        server.state.withLock { $0.refusesPatches = true }
        let records = makeRecords()
        var status = ClusterStatus()
        status.dbSize = 3 << 29
        try await records.saveStatus(status, creating: true)
        await makeRuntime(records).maintain(record)
        try await records.saveStatus(status, creating: true)
        #expect(requestedSizes() == ["4Gi", "8Gi", "8Gi"])
        let shown = try #require(server.all(.etcdClusters).first)["status"]
        #expect(shown["dbSizeText"] == "1.5 GiB")
        #expect(shown["warnings"].items.first?.stringValue?.contains("replace db-0") == true)
    }

    @Test(arguments: [
        (#""commonLabels": {"etcd-operator.dev/uid": "x"}"#, "spec.commonLabels"),
        (#""workPod": {"labels": {"app.kubernetes.io/name": "x"}}"#, "spec.workPod.labels"),
        (#""pod": {"env": [{"name": "ETCD_LOG_LEVEL", "value": "debug"}]}"#, "spec.pod.env"),
        (#""service": {"nodePort": 30001}"#, "spec.service.nodePort"),
        (#""replicas": 0, "storage": {"ephemeral": true}"#, "spec.storage.ephemeral"),
        (#""image": "a b""#, "spec.image"),
        (#""restore": {"id": "a", "from": {"file": "/home/me/a.db"}}"#, "spec.restore.from.file"),
    ])
    func `an invalid Kubernetes setting is rejected with its field path`(
        fields: String,
        path: String
    ) throws {
        #expect(
            EtcdCluster.decode(served: try served(fields).tree).errors.map { $0.path } == [path]
        )
    }

    @Test
    func `a member process inherits no ETCD_ or proxy environment variables from its container`() {
        let variables = [
            "GOMEMLIMIT=1GiB", "ETCD_NAME=x", "https_proxy=p", "NO_PROXY=n", "A=b_proxy",
        ]
        #expect(AgentDaemon.memberVariables(in: variables) == ["GOMEMLIMIT=1GiB", "A=b_proxy"])
    }
}
