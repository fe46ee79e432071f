extension EtcdCluster {
    /// Reads an object as a Kubernetes API server returns it, and checks that it can run there.
    ///
    /// The result has no status, generation or UID.
    ///
    /// - Parameter defaults: The values of the fields that have no default in the CRD; nil for
    ///   those of a new cluster.
    package static func decode(
        served object: FieldTree,
        defaults: EtcdCluster? = nil
    ) -> Decoded<EtcdCluster> {
        let spec = object["spec"] ?? FieldTree.map([:])
        let tree: FieldTree = .map([
            "apiVersion": .text(apiVersion),
            "kind": .text(kind),
            "metadata": declaredMetadata(object["metadata"] ?? FieldTree.map([:])),
            "spec": withoutCRDDefaults(spec, at: FieldPath(["spec"]), defaults),
        ])
        var decoded = decode(tree, defaults: defaults)
        guard let cluster = decoded.resource else { return decoded }
        let refused = cluster.problems(on: .kubernetes)
        if !refused.isEmpty {
            (decoded.resource, decoded.problems) = (nil, refused + decoded.problems)
        } else if let message = cluster.plaintextWarning(reaching: "the Pods") {
            // Pods never listen on loopback alone.
            decoded.problems.append(
                SpecProblem(severity: .warning, path: "spec.tls", message: message, mark: nil)
            )
        }
        return decoded
    }

    private static func declaredMetadata(_ metadata: FieldTree) -> FieldTree {
        // Kubernetes allows upper case in the prefix of an annotation, and the schema does not.
        // kubectl's copy of the object would only double the size of the record.
        let annotations = (metadata["annotations"]?.fields ?? []).filter { field in
            TextRule.qualifiedName.accepts(field.key)
                && field.key != "kubectl.kubernetes.io/last-applied-configuration"
        }
        var fields = metadata.fields.filter { ["name", "namespace", "labels"].contains($0.key) }
        fields.append(FieldTree.Field("annotations", FieldTree(.map(annotations))))
        return FieldTree(.map(fields))
    }

    /// Drops what any release's CRD may have filled in, which would trigger "has no effect"
    /// warnings. A value stays if the cluster would get another one without it.
    private static func withoutCRDDefaults(
        _ tree: FieldTree,
        at path: FieldPath,
        _ defaults: EtcdCluster?
    ) -> FieldTree {
        guard case .map(let fields) = tree.value, schema.group(path) != nil else { return tree }
        let own = defaults ?? ClusterDefaults.current.resource
        var kept: [FieldTree.Field] = []
        for field in fields {
            let child = path.appending(field.key)
            if let known = schema.field(child), known.read(own) == field.value.value,
                known.defaultValue?.value == field.value.value
            {
                continue
            }
            kept.append(FieldTree.Field(field.key, withoutCRDDefaults(field.value, at: child, own)))
        }
        return FieldTree(.map(kept))
    }
}
