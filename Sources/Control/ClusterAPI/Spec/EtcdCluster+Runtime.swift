/// Where the members of a cluster run.
package enum RuntimeKind: String, CaseIterable, Hashable, Sendable {
    case machine
    case kubernetes
}

extension EtcdCluster {
    /// The errors that keep a valid spec from running on this runtime.
    ///
    /// Values are compared, not presence, because an API server writes every default.
    ///
    /// - Parameter source: The tree that the cluster was decoded from, for line numbers.
    package func problems(on runtime: RuntimeKind, source: FieldTree? = nil) -> [SpecProblem] {
        let refusals = runtime == .machine ? machineRefusals : kubernetesRefusals
        return refusals.map { refusal in
            var node = source
            for name in refusal.path.names { node = node?[name] ?? node }
            return SpecProblem(
                severity: .error,
                path: refusal.path.description,
                message: refusal.message,
                mark: node?.mark
            )
        }
    }

    private var machineRefusals: [FieldRefusal] {
        var paths: [String] = []
        if case .etcd(_, _, _?) = spec.engine { paths.append("spec.engine.etcd.image") }
        if spec.storage.size != nil { paths.append("spec.storage.size") }
        if spec.storage.storageClassName != nil { paths.append("spec.storage.storageClassName") }
        if !spec.pod.isDefault { paths.append("spec.pod") }
        paths += workPodPaths + securitySecretPaths
        let message = "applies only on Kubernetes; remove it to run the cluster on this machine"
        return paths.map { FieldRefusal($0, message) }
    }

    private var kubernetesRefusals: [FieldRefusal] {
        var refusals: [FieldRefusal] = []
        func machineOnly(_ path: String, _ advice: String) {
            refusals.append(FieldRefusal(path, "does not apply on Kubernetes; \(advice)"))
        }
        // The schema's limit on the length leaves room for every suffix.
        if metadata.name.first?.isLetter != true {
            let message = "must start with a letter, because it names a Service; rename the cluster"
            refusals.append(FieldRefusal("metadata.name", message))
        }
        refusals += spec.engine.kubernetesRefusals
        if spec.adopt != nil { machineOnly("spec.adopt", "remove it") }
        if !spec.storage.paths.isEmpty {
            machineOnly("spec.storage.paths", "use spec.storage.storageClassName")
        }
        let network = ClusterSpec.Network()
        if spec.network.address != network.address {
            machineOnly("spec.network.address", "remove it, and connect to the cluster's Service")
        }
        if spec.network.basePort != network.basePort {
            machineOnly("spec.network.basePort", "remove it, and connect to port 2379")
        }
        for (path, advice) in securityFilePaths { machineOnly(path, advice) }
        for key in spec.pod.labels.keys.sorted() where Self.isReserved(key) {
            let message = "the label \(key) is reserved for the operator; remove it"
            refusals.append(FieldRefusal("spec.pod.labels", message))
        }
        for key in spec.pod.annotations.keys.sorted() where key.hasPrefix("\(Self.group)/") {
            let message = "the annotation \(key) is reserved for the operator; remove it"
            refusals.append(FieldRefusal("spec.pod.annotations", message))
        }
        for (path, advice) in backupFilePaths { machineOnly(path, advice) }
        // No other cluster's store or Secrets are ever used.
        if spec.restore?.cluster != nil, !spec.backup.store.isThere {
            let message = "requires spec.backup.store; set it to the store that holds the backup"
            refusals.append(FieldRefusal("spec.restore.from.cluster", message))
        }
        return refusals
    }

    /// Whether the operator finds or selects Pods by this label.
    private static func isReserved(_ label: String) -> Bool {
        let standard = ["app.kubernetes.io/name", "app.kubernetes.io/managed-by"]
        return label.hasPrefix("\(group)/") || standard.contains(label)
    }
}
