import ClusterAPI
package import ClusterModel
package import KubernetesAPI
import KubernetesModel

extension ClusterName {
    /// The DNS domain of the members' host names.
    var peerDomain: String { "\(name)-peers.\(namespace).svc" }
}

/// Builds the Kubernetes objects of one cluster.
///
/// PVCs and the Secret have no owner, so deleting the EtcdCluster loses nothing. With ephemeral
/// storage there is no data to keep, and everything goes with it.
package struct ClusterObjects: Sendable {
    let record: ClusterRecord
    private let owner: Object

    package init(_ record: ClusterRecord, owner: Object) {
        self.record = record
        self.owner = owner
    }

    var secretName: String { ClusterSecret.agent.name(in: record.cluster) }

    func claimName(of member: String) -> String { "\(member)-\(record.uid)" }

    /// Includes a learner that may be promoted, so that the PDB selects it before it votes.
    func isVoter(_ member: String) -> Bool {
        (record.voters + record.promotableLearners).contains { $0.name == member }
    }

    // MARK: - Shared objects

    package var disruptionBudget: Object {
        let voters = record.voters.count { $0.adopted == nil }
        var selector = incarnationLabels
        selector[MetadataKey.voter] = "true"
        // Original members can be evicted under a budget of their own.
        let minAvailable: Int =
            record.activity.isAdopting ? voters : max(VoterSet.quorum(of: voters), voters - 1)
        var budget = ownedObject(record.budgetName)
        budget["spec", "minAvailable"] = .integer(Int64(minAvailable))
        budget["spec", "selector", "matchLabels"] = .strings(selector)
        return budget
    }

    /// - Parameter data: Base64, by key.
    func secret(data: Object) -> Object {
        var secret = keptObject(secretName)
        secret["data"] = data
        return secret
    }

    // MARK: - Members

    /// - Parameter need: The bytes that the volume should have, within `sizes`.
    package func claim(of member: String, _ sizes: VolumeSizes, need: Int64 = 0) -> Object {
        let storage = record.accepted.spec.storage
        let request: String =
            "\(sizes.initial.bytes) \(storage.storageClassName ?? "(default class)")"
        var claim = keptObject(claimName(of: member))
        claim["metadata", "labels", MetadataKey.member] = .string(member)
        claim["metadata", "annotations", MetadataKey.request] = .string(request)
        claim["spec", "accessModes"] = ["ReadWriteOnce"]
        claim["spec", "resources", "requests", "storage"] = .string("\(sizes.size(for: need))")
        if let name = storage.storageClassName { claim["spec", "storageClassName"] = .string(name) }
        return claim
    }

    // MARK: - Metadata

    var clusterLabels: [String: String] {
        [MetadataKey.cluster: record.name, MetadataKey.uid: record.uid]
    }

    var incarnationLabels: [String: String] {
        var labels = clusterLabels
        labels[MetadataKey.incarnation] = String(record.incarnation)
        return labels
    }

    /// - Parameter settings: For a Pod.
    func object(_ name: String, under settings: ClusterSpec.Pod = ClusterSpec.Pod()) -> Object {
        var labels = clusterLabels
        labels["app.kubernetes.io/name"] = "etcd"
        labels["app.kubernetes.io/managed-by"] = "etcd-operator"
        var result = Object.named(name, in: record.namespace)
        result["metadata", "labels"] = .strings(labels)
        CommonMetadata(record.accepted.spec, under: settings).apply(to: &result)
        if record.isEphemeral { result["metadata", "ownerReferences"] = [owner] }
        return result
    }

    func keptObject(_ name: String) -> Object {
        var result = object(name)
        CommonMetadata.keeping(record.accepted.spec).apply(to: &result)
        return result
    }

    func ownedObject(_ name: String, under settings: ClusterSpec.Pod = ClusterSpec.Pod()) -> Object
    {
        var result = object(name, under: settings)
        if record.ownsObjects { result["metadata", "ownerReferences"] = [owner] }
        return result
    }
}
