import ClusterAPI
import ClusterModel
import KubernetesAPI
import KubernetesRuntime
import Testing

/// Nodes a, b and c are in pool `old` and in zones 1 to 3. Node d is in pool `new` and in zone 1.
enum Nodes {
    static let host = "kubernetes.io/hostname"
    static let zone = "topology.kubernetes.io/zone"

    static let all: [Object] = ["a", "b", "c", "d"].enumerated().map { node($1, number: $0) }

    private static func node(_ name: String, number: Int) -> Object {
        let labels = [host: name, zone: String(number % 3 + 1), "pool": number < 3 ? "old" : "new"]
        var node: Object = ["metadata": ["name": .string(name), "labels": .strings(labels)]]
        node["status", "conditions"] = [["type": "Ready", "status": "True"]]
        node["status", "allocatable"] = ["cpu": number < 3 ? "1900m" : "4", "memory": "4194304Ki"]
        return NodeView.reduce(node)
    }

    static func selector(_ key: String, _ relation: String, _ values: [String]) -> Object {
        let expression: Object = [
            "key": .string(key), "operator": .string(relation), "values": .strings(values),
        ]
        return ["nodeSelectorTerms": [["matchExpressions": [expression]]]]
    }
}

extension NodeFit {
    fileprivate var names: String { fittingNodes.map(\.name).joined() }
}

private func parsed(_ text: String) throws -> Object { try Object(json: Array(text.utf8)) }

@Suite struct NodeFitTests {
    private let requiredKey = "requiredDuringSchedulingIgnoredDuringExecution"
    private let anywhere = NodeFit(pod: [:], nodes: Nodes.all)

    @Test(arguments: [
        ("{}", "abcd"),
        (#"{"nodeSelector": {"pool": "old"}}"#, "abc"),
        (#"{"nodeSelector": {"pool": "old", "disk": "ssd"}}"#, ""),
        (#"{"containers": [{"resources": {"requests": {"cpu": "1.9"}}}]}"#, "abcd"),
        (#"{"containers": [{"resources": {"limits": {"cpu": 2}}}]}"#, "d"),
        (#"{"containers": [{"resources": {"requests": {"memory": "4Gi"}}}]}"#, "abcd"),
        (#"{"containers": [{"resources": {"requests": {"memory": "4097Mi"}}}]}"#, ""),
    ])
    func `a node fits a Pod only if it has the required labels and capacity`(
        spec: String,
        expected: String
    ) throws {
        let fit = NodeFit(pod: ["spec": try parsed(spec)], nodes: Nodes.all)
        #expect(fit.names == expected)
    }

    @Test(arguments: [
        (Nodes.host, "In b", "b"), (Nodes.zone, "In 1", "ad"), (Nodes.zone, "NotIn 1 2", "c"),
        (Nodes.zone, "Gt 2", "c"), (Nodes.zone, "Lt 2", "ad"), ("disk", "NotIn ssd", "abcd"),
        ("disk", "Exists", ""), ("disk", "DoesNotExist", "abcd"),
    ])
    func `Pod affinity and volume affinity select nodes by the same rules`(
        key: String,
        rule: String,
        names: String
    ) {
        let words: [String] = rule.split(separator: " ").map { String($0) }
        let selector = Nodes.selector(key, words[0], Array(words.dropFirst()))
        var (byPod, byVolume) = (anywhere, anywhere)
        byPod.pod["spec", "affinity", "nodeAffinity", requiredKey] = selector
        byVolume.volumes = [selector, .null]
        #expect(byPod.names == names)
        #expect(byVolume.names == names)
    }

    @Test(arguments: [
        ("NoSchedule", "", "bcd"), ("NoExecute", "", "bcd"), ("PreferNoSchedule", "", "abcd"),
        ("NoSchedule", #"{"key": "for", "value": "db"}"#, "abcd"),
        ("NoSchedule", #"{"key": "for", "value": "web"}"#, "bcd"),
        ("NoSchedule", #"{"operator": "Exists"}"#, "abcd"),
        ("NoSchedule", #"{"operator": "Exists", "effect": "NoExecute"}"#, "bcd"),
    ])
    func `a tainted node fits only a Pod that tolerates the taint`(
        effect: String,
        toleration: String,
        expected: String
    ) throws {
        var fit = anywhere
        fit.nodes[0]["spec", "taints"] = [["key": "for", "value": "db", "effect": .string(effect)]]
        fit.pod["spec", "tolerations"] = try parsed("[\(toleration)]")
        #expect(fit.names == expected)
    }

    /// db-3 joins db-0 to db-2, whose Pods on nodes a to c are as release 65faf0b6 wrote them.
    private func joining(replacing predecessor: String?, spreads: Bool = false) -> NodeFit {
        let slots = (0..<4).map { ClusterRecord.Slot(member: "db-\($0)", domain: "d.svc") }
        var record = ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "db")),
            uid: "u1",
            token: "t",
            slots: Array(slots.prefix(3)),
            source: "test"
        )
        record.allocateMember(in: slots[3], replacing: predecessor)
        if spreads { record.accepted.spec.zoneSpread = .required }
        let template = PodTemplate(of: record.members[3], in: record, defaultImage: "a")
        var fit = anywhere
        fit.pod = ClusterObjects(record, owner: [:])
            .pod(of: "db-3", template: template, pullPolicy: nil, isPlaced: false)
        let labels: Object = [
            "etcd-operator.dev/cluster": "db", "etcd-operator.dev/uid": "u1",
            "etcd-operator.dev/incarnation": "1",
        ]
        for index in 0..<3 {
            var old: Object = ["metadata": ["name": "db-\(index)", "labels": labels]]
            old["metadata", "labels", "etcd-operator.dev/member"] = "db-\(index)"
            old["spec", "affinity", "podAntiAffinity", requiredKey] = [
                ["topologyKey": .string(Nodes.host), "labelSelector": ["matchLabels": labels]]
            ]
            fit.neighbors.append((pod: PodView(old), node: Nodes.all[index]))
        }
        return fit
    }

    @Test func `a new member may share a node only with the member that it replaces`() {
        #expect(joining(replacing: nil).names == "d")
        #expect(joining(replacing: "db-1").names == "bd")
    }

    @Test
    func `other members' anti-affinity excludes nodes only for a Pod with the label it selects`() {
        var fit = joining(replacing: nil)
        fit.pod["spec", "affinity"] = .null
        #expect(fit.names == "abcd")
        fit.pod["metadata", "labels", "etcd-operator.dev/incarnation"] = "1"
        #expect(fit.names == "d")
    }

    @Test func `a required zone spread keeps a replacement in the old member's zone`() {
        #expect(joining(replacing: "db-0", spreads: true).names == "ad")
        #expect(joining(replacing: "db-1", spreads: true).names == "b")
    }

    @Test func `removing a member is advised only if its replacement could use its node`() {
        var fit = joining(replacing: "db-1")
        #expect(fit.obstacle(replacing: "db-1").remedy == .makeRoom("db-1"))
        fit.pod["spec", "nodeSelector", Nodes.host] = "a"
        #expect(fit.obstacle(replacing: "db-1").remedy == .addNodeOrShare)
        #expect(fit.obstacle().lacksRoom)
        fit.pod["spec", "nodeSelector", Nodes.host] = "typo"
        #expect(fit.obstacle(replacing: "db-1").remedy == .addCapacity)
        #expect(!fit.obstacle().lacksRoom)
    }

    @Test func `an edit is advised only if the Pod would find a node with it`() {
        var fit = joining(replacing: nil, spreads: true)
        // The only node of zone 2 is dead, and its member was removed.
        fit.neighbors.remove(at: 1)
        fit.nodes[1] = Nodes.all[1].keeping("metadata")
        #expect(fit.obstacle().remedy == .addNodeOrLeaveZone)
        fit.nodes.removeLast()
        #expect(fit.obstacle().remedy == .addNodeOrShareZone)
    }

    @Test func `a rule about another EtcdCluster's Pods is left to the scheduler`() {
        var fit = joining(replacing: nil, spreads: true)
        #expect(fit.foreignRules.isEmpty)
        for labels: Object in [
            ["etcd-operator.dev/cluster": "other"], ["app.kubernetes.io/name": "etcd"],
        ] {
            fit.pod["spec", "affinity", "podAntiAffinity", requiredKey] = [
                ["topologyKey": .string(Nodes.host), "labelSelector": ["matchLabels": labels]]
            ]
            #expect(fit.foreignRules.count == 1)
        }
    }

    @Test func `a local volume's cordoned node is distinguished from a lost one`() {
        var fit = joining(replacing: nil)
        fit.volumes = [Nodes.selector(Nodes.host, "In", ["d"])]
        fit.nodes[3]["spec", "unschedulable"] = true
        let drained = fit.obstacle()
        #expect(fit.names.isEmpty && drained.remedy == .uncordon("d"))
        #expect(!drained.isTiedToVolume && !drained.hasLostNode)
        fit.neighbors.removeLast()
        #expect(fit.obstacle().isTiedToVolume)
        fit.nodes[3] = Nodes.all[3].keeping("metadata")
        #expect(fit.names.isEmpty && fit.obstacle().hasLostNode)
        fit.nodes.removeLast()
        #expect(fit.obstacle().hasLostNode)
    }
}

@Suite struct ResourceQuotaTests {
    @Test(arguments: [
        ("requested: pods=1, used: pods=3, limited: pods=3", true),
        ("requested: pods=1, used: pods=3, limited: pods=2", false),
        ("requested: limits.cpu=110m, used: limits.cpu=330m, limited: limits.cpu=330m", true),
        // A LimitRange has given a new sidecar its default.
        ("requested: limits.cpu=610m, used: limits.cpu=330m, limited: limits.cpu=500m", false),
        (
            "requested: memory=512Mi,pods=1, used: memory=768Mi,pods=3, limited: memory=1Gi,pods=3",
            true
        ),
        (
            "requested: memory=513Mi,pods=1, used: memory=768Mi,pods=3, limited: memory=1Gi,pods=3",
            false
        ),
        ("requested: requests.a/gpu=1, used: requests.a/gpu=1, limited: requests.a/gpu=1", false),
        ("in other words", false),
    ])
    func `a quota's refusal is overruled only by the amounts that it states`(
        amounts: String,
        isLifted: Bool
    ) {
        let resources: Object = ["requests": ["memory": "256Mi"], "limits": ["cpu": "100m"]]
        var old: Object = ["spec": ["containers": [["name": "member", "resources": resources]]]]
        old["spec", "overhead", "cpu"] = "10m"
        let message = "pods \"db-0-next\" is forbidden: exceeded quota: full, \(amounts)"
        let refusal = QuotaRefusal(APIError(status: 403, message: message))
        #expect((refusal?.isLifted(byDeleting: old) ?? false) == isLifted)
    }

    @Test func `a quota for cross-namespace affinity counts only a Pod that has such a rule`() {
        let quota: Object = ["spec": ["scopes": ["CrossNamespacePodAffinity"]]]
        var pod: Object = [:]
        #expect(!quota.counts(pod))
        pod["spec", "affinity", "podAffinity", "preferredDuringSchedulingIgnoredDuringExecution"] =
            [["podAffinityTerm": ["namespaces": ["shop"]]]]
        #expect(quota.counts(pod))
    }

    @Test func `a quota for one PriorityClass does not count a Pod of another`() {
        var quota: Object = [:]
        #expect(quota.counts([:]))
        quota["spec", "scopeSelector", "matchExpressions"] = [
            ["scopeName": "PriorityClass", "operator": "In", "values": ["high"]]
        ]
        #expect(quota.counts(["spec": ["priorityClassName": "high"]]))
        #expect(!quota.counts(["spec": ["priorityClassName": "low"]]))
        #expect(!quota.counts([:]))
    }

    @Test(arguments: [
        ("{}", true),
        (#"{"requests": {"memory": "512Mi"}}"#, true),
        (#"{"requests": {"memory": "513Mi"}}"#, false),
        (#"{"limits": {"memory": "2Gi"}}"#, false),
        (#"{"limits": {"cpu": "0.1"}}"#, true),
        (#"{"limits": {"cpu": "101m"}}"#, false),
    ])
    func `the ResourceQuota check counts only what the replacement Pod adds`(
        resources: String,
        fits: Bool
    ) throws {
        func pod(_ resources: Object) -> Object {
            ["spec": ["containers": [["name": "member", "resources": resources]]]]
        }
        var quota: Object = [:]
        quota["status", "hard"] = ["pods": "3", "requests.memory": "1Gi", "limits.cpu": "300m"]
        quota["status", "used"] = ["pods": "3", "requests.memory": "768Mi", "limits.cpu": "300m"]
        let old = pod(["requests": ["memory": "256Mi"], "limits": ["cpu": "100m"]])
        let new = pod(try parsed(resources))
        #expect(quota.admits(new, insteadOf: old) == fits)
    }
}
