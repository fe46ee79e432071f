/// What a user asks for, and what the operator reports about it.
package struct EtcdCluster: Resource {
    package static let kind = "EtcdCluster"
    package static let plural = "etcdclusters"
    package static let singular = "etcdcluster"
    package static let shortNames = ["ec"]

    package var metadata: Metadata
    @Shared package var spec: ClusterSpec
    /// Nil until the operator has looked at the cluster once.
    @Shared package var status: ClusterStatus?

    package init(metadata: Metadata, spec: ClusterSpec, status: ClusterStatus? = nil) {
        self.metadata = metadata
        self.spec = spec
        self.status = status
    }

    package init(metadata: Metadata) {
        self.init(metadata: metadata, spec: ClusterSpec())
    }

    package var name: ClusterName { metadata.clusterName }

    package mutating func changePaths(_ change: (String) -> String) {
        spec.storage.paths = spec.storage.paths.map(change)
        spec.auth.credentialsFile = spec.auth.credentialsFile.map(change)
        spec.auth.rootPassword.file = spec.auth.rootPassword.file.map(change)
        spec.tls.provided.changePaths(change)
        spec.changeBackupPaths(change)
        if let file = spec.restore?.file { spec.restore?.file = change(file) }
        guard case .etcd(let version, let binary, nil) = spec.engine else { return }
        spec.engine = .etcd(version: version, binary: change(binary))
    }

    /// The same declaration as the next text of a resource that is known: what the operator writes
    /// is that one's, so that the two are equal where nothing was edited.
    package func succeeding(_ old: EtcdCluster) -> EtcdCluster {
        var next = self
        next.metadata.generation = old.metadata.generation
        next.metadata.uid = old.metadata.uid
        next.status = old.status
        return next
    }
}

/// The name of a cluster among all clusters: unique together, as in Kubernetes.
package struct ClusterName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let defaultNamespace = "default"

    package let namespace: String
    package let name: String

    package init(namespace: String = ClusterName.defaultNamespace, name: String) {
        self.namespace = namespace
        self.name = name
    }

    /// `namespace/name`.
    package var description: String { "\(namespace)/\(name)" }

    /// As a command line takes it: `name`, and `-n namespace` where that is needed.
    package var argument: String {
        namespace == ClusterName.defaultNamespace ? name : "\(name) -n \(namespace)"
    }

    package static func < (left: ClusterName, right: ClusterName) -> Bool {
        (left.namespace, left.name) < (right.namespace, right.name)
    }
}

/// Who a cluster is, apart from what it should be like.
package struct Metadata: Hashable, Sendable {
    package var name: String
    package var namespace: String
    package var labels: [String: String]
    package var annotations: [String: String]
    /// Counts the accepted versions of the spec; the operator sets it, starting with 1.
    package var generation: Int64
    /// Tells apart two clusters that had the same name one after the other; the operator sets it.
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

    /// The generation that users know this spec by. An API server also counts rejected edits, and
    /// starts over for a resource that is applied again, so this can differ from `generation`.
    package var shownGeneration: Int64 {
        get { annotations[Self.shownGenerationKey].flatMap { Int64($0) } ?? generation }
        set { annotations[Self.shownGenerationKey] = String(newValue) }
    }

    /// Kept in an annotation, which agents of earlier releases can decode.
    private static let shownGenerationKey = "etcd-operator.dev/resource-generation"
}
