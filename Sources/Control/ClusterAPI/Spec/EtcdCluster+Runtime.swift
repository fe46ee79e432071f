/// Where the members of a cluster run.
package enum RuntimeKind: String, CaseIterable, Hashable, Sendable {
    case machine
    case kubernetes
}

extension EtcdCluster {
    /// The errors that prevent a valid spec from running on this runtime.
    ///
    /// Checks values instead of presence, because the API server fills in every default.
    ///
    /// - Parameter source: The tree that the cluster was decoded from, for line numbers.
    package func problems(on runtime: RuntimeKind, source: FieldTree? = nil) -> [SpecProblem] {
        var refusals = externalRefusals(on: runtime)
        if refusals.isEmpty {
            refusals = runtime == .machine ? machineRefusals : kubernetesRefusals
        }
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
        if spec.adoption.statefulSet != nil { paths.append("spec.adopt.statefulSet") }
        if spec.adoption.action != .proceed { paths.append("spec.adopt.action") }
        if spec.storage.size != nil { paths.append("spec.storage.size") }
        if spec.storage.storageClassName != nil { paths.append("spec.storage.storageClassName") }
        if spec.storage.maxSize != nil { paths.append("spec.storage.maxSize") }
        if spec.storage.isEphemeral { paths.append("spec.storage.ephemeral") }
        if spec.image != nil { paths.append("spec.image") }
        if spec.clusterDomain != nil { paths.append("spec.clusterDomain") }
        if !spec.commonLabels.isEmpty { paths.append("spec.commonLabels") }
        if !spec.commonAnnotations.isEmpty { paths.append("spec.commonAnnotations") }
        if !spec.pod.isDefault { paths.append("spec.pod") }
        if spec.workPod != ClusterSpec.WorkPod() { paths.append("spec.workPod") }
        if spec.service != ClusterSpec.Service() { paths.append("spec.service") }
        if spec.networkPolicy != ClusterSpec.NetworkPolicy() { paths.append("spec.networkPolicy") }
        if !spec.hasDisruptionBudget { paths.append("spec.disruptionBudget") }
        if spec.zoneSpread != .preferred { paths.append("spec.zoneSpread") }
        if spec.healing.nodeTimeout != ClusterSpec.Healing().nodeTimeout {
            paths.append("spec.healing.nodeTimeout")
        }
        if spec.tls.secretKeyAliases != nil { paths.append("spec.tls.secretKeyAliases") }
        if spec.tls.adminSecret == true { paths.append("spec.tls.adminSecret") }
        paths += storeObjectPaths + securitySecretPaths
        let message = "applies only on Kubernetes; remove it to run the cluster on this machine"
        return paths.map { FieldRefusal($0, message) }
    }

    private var kubernetesRefusals: [FieldRefusal] {
        var refusals: [FieldRefusal] = []
        func machineOnly(_ path: String, _ advice: String) {
            refusals.append(FieldRefusal(path, "does not apply on Kubernetes; \(advice)"))
        }
        // The schema already limits the name's length to allow for every suffix.
        if metadata.name.first?.isLetter != true {
            let message = "must start with a letter, because it names a Service; rename the cluster"
            refusals.append(FieldRefusal("metadata.name", message))
        }
        refusals += spec.engine.kubernetesRefusals
        refusals += adoptionRefusals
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
        refusals += reservedMetadata + reservedVariables + reservedSecrets
        if let image = spec.image { refusals += FieldRefusal.invalidImage(image, at: "spec.image") }
        for (path, advice) in backupFilePaths { machineOnly(path, advice) }
        // On Kubernetes, a restore never uses another cluster's store or Secrets.
        if spec.restore?.cluster != nil, !spec.backup.store.isThere {
            let message = "requires spec.backup.store; set it to the store that holds the backup"
            refusals.append(FieldRefusal("spec.restore.from.cluster", message))
        }
        return refusals
    }

    /// The operator writes these Secrets, so none can hold the user's certificates.
    private var reservedSecrets: [FieldRefusal] {
        guard spec.tls.mode == .provided else { return [] }
        let own = ["client", "agent"].map { "\(metadata.name)-\($0)" }
        return spec.tls.provided.sources.flatMap { path, source in
            [("secretName", source.secretName), ("caSecretName", source.caSecretName)]
                .compactMap { field, name -> FieldRefusal? in
                    guard let name, own.contains(name) else { return nil }
                    let message = "the operator needs the name \(name) for a Secret of its own; "
                    return FieldRefusal(
                        "\(path).\(field)",
                        message + "rename your Secret, or the cluster"
                    )
                }
        }
    }

    private var reservedMetadata: [FieldRefusal] {
        let labels: KeyValuePairs = [
            "spec.commonLabels": spec.commonLabels, "spec.pod.labels": spec.pod.labels,
            "spec.workPod.labels": spec.workPod.labels, "spec.service.labels": spec.service.labels,
        ]
        let annotations: KeyValuePairs = [
            "spec.commonAnnotations": spec.commonAnnotations,
            "spec.pod.annotations": spec.pod.annotations,
            "spec.workPod.annotations": spec.workPod.annotations,
            "spec.service.annotations": spec.service.annotations,
        ]
        var refusals: [FieldRefusal] = []
        for (path, entries) in labels {
            for key in entries.keys.sorted() where Self.isReserved(key) {
                let message = "the label \(key) is reserved for the operator; remove it"
                refusals.append(FieldRefusal(path, message))
            }
        }
        for (path, entries) in annotations {
            for key in entries.keys.sorted() where key.hasPrefix("\(Self.group)/") {
                let message = "the annotation \(key) is reserved for the operator; remove it"
                refusals.append(FieldRefusal(path, message))
            }
        }
        return refusals
    }

    private var reservedVariables: [FieldRefusal] {
        var refusals: [FieldRefusal] = []
        for (path, env) in [("spec.pod.env", spec.pod.env), ("spec.workPod.env", spec.workPod.env)]
        {
            for case .string(let name)? in env.map({ $0["name"]?.value }) {
                if ["POD_UID", "POD_IP", "WRITER_PLACE"].contains(name) {
                    refusals.append(FieldRefusal(path, "the operator sets \(name); remove it"))
                } else if name.hasPrefix("ETCD_") {
                    let message = "members ignore \(name); set flags in spec.settings.extraArgs"
                    refusals.append(FieldRefusal(path, message))
                }
            }
        }
        return refusals
    }

    /// Whether the operator finds or selects Pods by this label.
    private static func isReserved(_ label: String) -> Bool {
        let standard = ["app.kubernetes.io/name", "app.kubernetes.io/managed-by"]
        return label.hasPrefix("\(group)/") || standard.contains(label)
    }
}
