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
        var found: [(path: String, advice: String)] = []
        func remove(_ path: String) {
            found.append((path: path, advice: "remove it to run the cluster on this machine"))
        }
        func replace(_ path: String, with other: String) {
            found.append((path: path, advice: "use \(other)"))
        }
        if case .etcd(_, _, _?) = spec.engine {
            replace("spec.engine.etcd.image", with: "spec.engine.etcd.binary")
        }
        if spec.adoption.statefulSet != nil {
            replace("spec.adopt.statefulSet", with: "spec.adopt.endpoint alone")
        }
        for (path, advice) in fieldsOfOtherRuntimes(than: .machine) {
            if let advice { found.append((path: path, advice: advice)) } else { remove(path) }
        }
        if spec.tls.adminSecret == true { remove("spec.tls.adminSecret") }
        found += storeObjectPaths + securitySecretPaths
        return found.map { FieldRefusal($0.path, "applies only on Kubernetes; \($0.advice)") }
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
        for (path, advice) in fieldsOfOtherRuntimes(than: .kubernetes) {
            machineOnly(path, advice ?? "remove it")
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
