/// A collection of the Kubernetes API.
package struct APIResource: Hashable, Sendable {
    /// Empty for the core group.
    package let group: String
    package let version: String
    package let plural: String
    package let kind: String

    package init(group: String = "", version: String = "v1", plural: String, kind: String) {
        self.group = group
        self.version = version
        self.plural = plural
        self.kind = kind
    }

    package var apiVersion: String { group.isEmpty ? version : "\(group)/\(version)" }

    package static let pods = APIResource(plural: "pods", kind: "Pod")
    package static let claims = APIResource(
        plural: "persistentvolumeclaims",
        kind: "PersistentVolumeClaim"
    )
    package static let services = APIResource(plural: "services", kind: "Service")
    package static let configMaps = APIResource(plural: "configmaps", kind: "ConfigMap")
    package static let secrets = APIResource(plural: "secrets", kind: "Secret")
    package static let events = APIResource(plural: "events", kind: "Event")
    package static let nodes = APIResource(plural: "nodes", kind: "Node")
    package static let volumes = APIResource(plural: "persistentvolumes", kind: "PersistentVolume")
    package static let quotas = APIResource(plural: "resourcequotas", kind: "ResourceQuota")
    package static let storageClasses = APIResource(
        group: "storage.k8s.io",
        plural: "storageclasses",
        kind: "StorageClass"
    )
    package static let leases = APIResource(
        group: "coordination.k8s.io",
        plural: "leases",
        kind: "Lease"
    )
    package static let disruptionBudgets = APIResource(
        group: "policy",
        plural: "poddisruptionbudgets",
        kind: "PodDisruptionBudget"
    )
    package static let networkPolicies = APIResource(
        group: "networking.k8s.io",
        plural: "networkpolicies",
        kind: "NetworkPolicy"
    )
    package static let statefulSets = APIResource(
        group: "apps",
        plural: "statefulsets",
        kind: "StatefulSet"
    )
    package static let endpointSlices = APIResource(
        group: "discovery.k8s.io",
        plural: "endpointslices",
        kind: "EndpointSlice"
    )
    package static let etcdClusters = APIResource(
        group: "etcd-operator.dev",
        version: "v1alpha1",
        plural: "etcdclusters",
        kind: "EtcdCluster"
    )
}
