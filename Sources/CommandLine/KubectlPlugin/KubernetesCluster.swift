import Adapters
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Verbs

/// An EtcdCluster as the API server returned it, with access to the objects that belong to it.
struct KubernetesCluster: ClusterHandle {
    static let kind = "\(EtcdCluster.plural).\(EtcdCluster.group)"

    let object: Object
    let kubectl: Kubectl

    /// - Parameter words: `NAME`, `KIND NAME` or `KIND/NAME`.
    init(_ words: [String], _ kubectl: Kubectl) throws {
        let name = try ResourceKind.name(in: words)
        let object = try kubectl.get(Self.kind, name)
        guard !object.isNull else {
            let place = kubectl.namespace.map { "namespace \($0)" } ?? "the current namespace"
            throw CommandFailure(
                .notFound,
                "cluster \(name) not found in \(place)",
                remedy: "run `kubectl get etcdclusters -A` to list clusters"
            )
        }
        self.init(object: object, kubectl)
    }

    init(object: Object, _ kubectl: Kubectl) {
        self.object = object
        self.kubectl = kubectl
    }

    var name: ClusterName { ClusterName(namespace: object.namespace, name: object.name) }

    var workPod: String { "\(object.name)-work" }

    /// The API server's generation, which `status.observedGeneration` follows. The record has a
    /// separate counter.
    var generation: Int64 { object.generation }

    /// The label selector of the cluster's Pods and other objects.
    var selector: String { "etcd-operator.dev/cluster=\(object.name)" }

    var hasStore: Bool { !object["spec", "backup", "store"].fields.isEmpty }

    /// An omitted field counts as the default of a new cluster.
    var mayHaveContinuousBackup: Bool {
        object["spec", "backup", "continuous", "enabled"].boolValue ?? hasStore
    }

    var isExternal: Bool { !object["spec", "external"].isNull }

    func approveRecovery(of clusterID: String) throws {
        try kubectl.annotate(name.name, ClusterRecord.approvalAnnotation, with: .string(clusterID))
    }

    func checkHasStore() throws {
        if hasStore { return }
        throw CommandFailure(
            .notFound,
            "\(name.argument) has no backup store",
            remedy: "set spec.backup.store"
        )
    }

    func podFinder() -> (_ address: String) throws -> String? {
        var finder = PodFinder(kubectl, near: name.namespace)
        return { try finder.pod(at: $0) }
    }

    // MARK: - Reading

    func status() throws -> ClusterStatus? {
        // The CRD's default, until the operator has written one.
        let isDefault = object["status", "observedGeneration"].intValue == -1
        if object["status"].isNull || isDefault { return nil }
        do {
            return try ClusterStatus(served: object["status"])
        } catch {
            throw CommandFailure(
                .failed,
                "cannot decode the status of \(name): \(error)",
                remedy: "use a plugin of the operator's version"
            )
        }
    }

    /// Nil until the operator has created the cluster.
    func record() throws -> ClusterRecord? {
        guard let text = try data(of: "record")["cluster.json"] else { return nil }
        do throws(StateFile.Unusable) {
            return try StateFile.decode(ClusterRecord.self, from: Array(text.utf8))
        } catch {
            throw CommandFailure(.failed, "cannot load configmap \(name)-record: \(error.reason)")
        }
    }

    /// The cluster with its status. The last accepted spec stands in for an invalid one.
    func resource() throws -> EtcdCluster {
        let decoded = EtcdCluster.decode(served: object.tree)
        var found = decoded.resource
        var invalid = "the spec of \(name.argument) is invalid"
        if let problem = decoded.errors.first {
            invalid += ": \(problem.path): \(problem.message)"
            found = try record()?.accepted
        }
        guard var cluster = found else { throw CommandFailure(.failed, invalid) }
        if decoded.resource == nil {
            Terminal.standardError.write("warning: \(invalid); showing the last accepted spec\n")
        }
        // Only the record has the cluster's defaults for TLS and backups.
        let needsRecord = !decoded.states("spec.tls.mode") || hasStore
        if decoded.resource != nil, needsRecord, let record = try record() {
            let resolved = try? record.resolve(cluster) {
                EtcdCluster.decode(served: object.tree, defaults: $0)
            }
            cluster.spec = (resolved?.cluster ?? record.accepted).spec
        }
        cluster.metadata.generation = generation
        cluster.metadata.uid = object.uid
        cluster.status = try status()
        return cluster
    }

    /// Oldest first.
    func journal() throws -> [JournalEntry] {
        let text = try data(of: "journal")["journal.jsonl"] ?? ""
        var entries: [JournalEntry] = []
        for line in text.split(separator: "\n") {
            if let entry = try? JSON.decode(JournalEntry.self, from: line.utf8) {
                entries.append(entry)
            } else {
                Terminal.standardError.write("warning: skipping an invalid journal line\n")
            }
        }
        return entries
    }

    /// Oldest first.
    func events() throws -> [Event] {
        let selector = "--field-selector=involvedObject.uid=\(object.uid)"
        let list = try kubectl.object(["get", "events", selector])
        var events: [Event] = []
        for item in list["items"].items {
            // Other controllers may leave lastTimestamp empty.
            let created = item["metadata", "creationTimestamp"].stringValue ?? ""
            let last = item["lastTimestamp"].stringValue ?? created
            var event = Event(
                time: Timestamp(last) ?? Timestamp(seconds: 0),
                cluster: name,
                type: item["type"].stringValue == "Warning" ? .warning : .normal,
                reason: item["reason"].stringValue ?? "",
                message: item["message"].stringValue ?? "",
                count: Int(item["count"].intValue ?? 1)
            )
            event.firstTime = Timestamp(item["firstTimestamp"].stringValue ?? "")
            events.append(event)
        }
        return events.sorted { $0.time < $1.time }
    }

    private func data(of suffix: String) throws -> [String: String] {
        let configMap = try kubectl.get("configmaps", "\(object.name)-\(suffix)")
        return configMap["data"].stringFields
    }

    // MARK: - Editing

    /// Merges `spec` into the cluster's, or prints a patch that Kustomize and kubectl accept.
    ///
    /// - Parameters:
    ///   - outcome: Follows the cluster's name in the confirmation.
    ///   - label: Replaces that name.
    func patch(spec: Object, dryRun: Bool, outcome: String, shownAs label: String? = nil) throws {
        guard dryRun else {
            try kubectl.edit("\(Self.kind)/\(object.name)", ["spec": spec])
            Terminal.standardOutput.write("\(label ?? name.name) \(outcome)\n")
            return
        }
        var patch = Object.null
        patch["apiVersion"] = .string(EtcdCluster.apiVersion)
        patch["kind"] = .string(EtcdCluster.kind)
        patch["metadata", "name"] = .string(object.name)
        patch["metadata", "namespace"] = .string(object.namespace)
        patch["spec"] = Self.withoutRedundantNulls(spec, from: object["spec"])
        print(patch.tree.yaml, terminator: "")
    }

    /// Drops the nulls that remove nothing from `current`.
    private static func withoutRedundantNulls(_ patch: Object, from current: Object) -> Object {
        guard case .map(let fields) = patch else { return patch }
        var kept: [String: Object] = [:]
        for (key, value) in fields where !value.isNull || !current[key].isNull {
            kept[key] = withoutRedundantNulls(value, from: current[key])
        }
        return .map(kept)
    }
}
