/// The `EtcdCluster` resource: a cluster's desired and observed state.
package struct EtcdCluster: Resource {
    package static let kind = "EtcdCluster"
    package static let plural = "etcdclusters"
    package static let singular = "etcdcluster"
    package static let shortNames = ["ec"]

    package var metadata: Metadata
    @Shared package var spec = ClusterSpec()
    /// Nil until the first reconcile.
    @Shared package var status: ClusterStatus?

    package init(metadata: Metadata) {
        self.metadata = metadata
    }

    package static func currentDefaults(isSet: (_ path: String) -> Bool) -> EtcdCluster? {
        if isSet("spec.external") { return ClusterDefaults.current.externalResource }
        var defaults = ClusterDefaults.current.resource
        // An adopted cluster keeps its mode. One with TLS needs certificates, and so states it.
        if isSet("spec.adopt") { defaults.spec.tls.mode = .disabled }
        return defaults
    }

    package var name: ClusterName { metadata.clusterName }

    package mutating func changePaths(_ change: (String) -> String) {
        spec.storage.paths = spec.storage.paths.map(change)
        spec.auth.credentialsFile = spec.auth.credentialsFile.map(change)
        spec.auth.rootPassword.file = spec.auth.rootPassword.file.map(change)
        spec.tls.provided.changePaths(change)
        spec.external?.changePaths(change)
        spec.changeBackupPaths(change)
        if let file = spec.restore?.file { spec.restore?.file = change(file) }
        guard case .etcd(let version, let binary, nil) = spec.engine else { return }
        spec.engine = .etcd(version: version, binary: change(binary))
    }

    /// A copy with the operator-managed fields of `old`, so that the two are equal if nothing was
    /// edited.
    package func succeeding(_ old: EtcdCluster) -> EtcdCluster {
        var next = self
        next.metadata.generation = old.metadata.generation
        next.metadata.uid = old.metadata.uid
        next.status = old.status
        return next
    }
}

/// A cluster's namespace and name, which together are unique.
package struct ClusterName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let defaultNamespace = "default"

    package let namespace: String
    package let name: String

    package init(namespace: String = ClusterName.defaultNamespace, name: String) {
        self.namespace = namespace
        self.name = name
    }

    package var description: String { "\(namespace)/\(name)" }

    /// The command-line arguments that select the cluster: `name`, plus `-n namespace` if needed.
    package var argument: String {
        namespace == ClusterName.defaultNamespace ? name : "\(name) -n \(namespace)"
    }

    package static func < (left: ClusterName, right: ClusterName) -> Bool {
        (left.namespace, left.name) < (right.namespace, right.name)
    }
}

package struct Metadata: Hashable, Sendable {
    package var name: String
    package var namespace: String
    package var labels: [String: String]
    package var annotations: [String: String]
    /// Counts the accepted versions of the spec; the operator sets it, starting with 1.
    package var generation: Int64
    /// Distinguishes clusters that reuse a name. Set by the operator.
    package var uid: String

    package init(
        name: String,
        namespace: String = ClusterName.defaultNamespace,
        labels: [String: String] = [:],
        annotations: [String: String] = [:],
        generation: Int64 = 0,
        uid: String = ""
    ) {
        self.name = name
        self.namespace = namespace
        self.labels = labels
        self.annotations = annotations
        self.generation = generation
        self.uid = uid
    }

    package var clusterName: ClusterName { ClusterName(namespace: namespace, name: name) }

    /// The generation shown to users. It can differ from `generation`, because the API server also
    /// counts rejected edits and starts over when a resource is recreated.
    package var shownGeneration: Int64 {
        get { annotations[Self.shownGenerationKey].flatMap { Int64($0) } ?? generation }
        set { annotations[Self.shownGenerationKey] = String(newValue) }
    }

    /// Kept in an annotation, which agents of earlier releases can decode.
    private static let shownGenerationKey = "etcd-operator.dev/resource-generation"
}
