extension EtcdCluster {
    /// Reads an object as a Kubernetes API server returns it, and checks that it can run there.
    ///
    /// The result has no status, generation or UID.
    ///
    /// - Parameter defaults: The values of the fields that have no default in the CRD.
    package static func decode(
        served object: FieldTree,
        defaults: EtcdCluster = ClusterDefaults.current.resource
    ) -> Decoded<EtcdCluster> {
        let spec = object["spec"] ?? FieldTree.map([:])
        let tree: FieldTree = .map([
            "apiVersion": .text(apiVersion),
            "kind": .text(kind),
            "metadata": declaredMetadata(object["metadata"] ?? FieldTree.map([:])),
            "spec": without(defaults, in: spec, at: FieldPath(["spec"])),
        ])
        let decoded = decode(tree, defaults: defaults)
        guard let cluster = decoded.resource else { return decoded }
        let refused = cluster.problems(on: .kubernetes)
        guard refused.isEmpty else {
            return Decoded(resource: nil, problems: refused + decoded.problems)
        }
        // Pods never listen on loopback alone.
        guard let message = cluster.plaintextWarning(reaching: "the Pods") else { return decoded }
        let warning = SpecProblem(severity: .warning, path: "spec.tls", message: message, mark: nil)
        return Decoded(resource: cluster, problems: decoded.problems + [warning])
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

    /// Drops fields that have their default value, which would trigger "has no effect" warnings.
    private static func without(_ defaults: EtcdCluster, in tree: FieldTree, at path: FieldPath)
        -> FieldTree
    {
        guard case .map(let fields) = tree.value, schema.group(path) != nil else { return tree }
        var kept: [FieldTree.Field] = []
        for field in fields {
            let child = path.appending(field.key)
            if schema.field(child)?.read(defaults) == field.value.value { continue }
            kept.append(FieldTree.Field(field.key, without(defaults, in: field.value, at: child)))
        }
        return FieldTree(.map(kept))
    }
}
