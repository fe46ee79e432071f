/// Generates a resource's CRD from its schema, with validation rules, printer columns and
/// subresources. `Manifests/crds` holds the output.
package struct CustomResourceDefinition<Kind: Resource> {
    private let schema = Kind.schema

    package init() {}

    package var tree: FieldTree {
        .map([
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": .map(["name": .text("\(Kind.plural).\(Kind.group)")]),
            "spec": .map([
                "group": .text(Kind.group),
                "names": .map([
                    "kind": .text(Kind.kind),
                    "listKind": .text(Kind.kind + "List"),
                    "plural": .text(Kind.plural),
                    "singular": .text(Kind.singular),
                    "shortNames": .texts(Kind.shortNames),
                    // Not `all`: `kubectl get all` would fail for users without access to it.
                    "categories": ["etcd"],
                ]),
                "scope": "Namespaced",
                "versions": [version],
            ]),
        ])
    }

    private var version: FieldTree {
        .map([
            "name": .text(Kind.version),
            "served": true,
            "storage": true,
            "schema": .map(["openAPIV3Schema": root]),
            "subresources": .map(["status": .map([:])]).adding(scale),
            "additionalPrinterColumns": FieldTree(.list(schema.columns.map(\.tree))),
        ])
    }

    /// The scale subresource, for kinds that have `spec.replicas`.
    private var scale: FieldTree {
        guard schema.field(FieldPath(["spec", "replicas"])) != nil else { return .map([:]) }
        return .map([
            "scale": .map([
                "specReplicasPath": ".spec.replicas",
                "statusReplicasPath": ".status.replicas",
                "labelSelectorPath": ".status.selector",
            ])
        ])
    }

    private var root: FieldTree {
        let spec = FieldPath(["spec"])
        let isRequired = schema.fields.contains { $0.isRequired && $0.path.parent == spec }
        return .map([
            "type": "object",
            "description": .text(schema.summary),
        ]).adding(isRequired ? .map(["required": ["spec"]]) : .map([:])).adding([
            "properties": .map([
                "apiVersion": .map(["type": "string"]),
                "kind": .map(["type": "string"]),
                "metadata": metadata,
                "spec": group(spec),
                // Helm and Flux treat an object without a status as ready.
                "status": status(FieldPath(["status"]))
                    .adding(["default": .map(["observedGeneration": FieldTree(.integer(-1))])]),
            ])
        ])
    }

    /// The API server has its own schema for metadata, and allows constraints only on the name.
    private var metadata: FieldTree {
        let names = schema.fields.filter { $0.path.names == ["metadata", "name"] }
        return .map([
            "type": "object",
            "properties": FieldTree(.map(names.map { .init($0.name, $0.type.openAPI) })),
        ])
    }

    private func group(_ path: FieldPath) -> FieldTree {
        let names = schema.names(below: path)
        let fields = names.map { name in
            let child = path.appending(name)
            return FieldTree.Field(name, schema.field(child).map(field) ?? group(child))
        }
        let required = schema.fields.filter { $0.isRequired && $0.path.parent == path }
        var tree: FieldTree = .map([
            "type": "object",
            "description": .text(schema.group(path)?.summary ?? ""),
            "properties": FieldTree(.map(fields)),
        ])
        if !required.isEmpty { tree = tree.adding(["required": .texts(required.map(\.name))]) }
        if schema.group(path)?.isAtomic == true {
            tree = tree.adding(["x-kubernetes-map-type": "atomic"])
        }
        // A default must itself be valid, which an empty group with required fields is not.
        if schema.group(path)?.isAlternative == false, required.isEmpty {
            tree = tree.adding(["default": defaults(of: path)])
        }
        return tree.adding(rules(at: path))
    }

    /// A group's default: an empty object, which the API server fills with the field defaults.
    /// Fields that rules read are included, because the default is validated before it is filled.
    private func defaults(of path: FieldPath) -> FieldTree {
        let rules = schema.celRules.filter { $0.place == path }
        let fields = schema.fields.filter { field in
            field.path.parent == path
                && rules.contains { $0.expression.contains("self.\(field.name)") }
        }
        return FieldTree(
            .map(fields.compactMap { field in field.crdDefault.map { .init(field.name, $0) } })
        )
    }

    private func field(_ field: SchemaField<Kind>) -> FieldTree {
        var tree = field.type.openAPI.adding(["description": .text(field.summary)])
        if let value = field.crdDefault { tree = tree.adding(["default": value]) }
        return tree.adding(rules(at: field.path))
    }

    private func rules(at place: FieldPath) -> FieldTree {
        let rules = schema.celRules.filter { $0.place == place }
        guard !rules.isEmpty else { return .map([:]) }
        return .map([
            "x-kubernetes-validations": FieldTree(
                .list(
                    rules.map {
                        .map(["rule": .text($0.expression), "message": .text($0.message)])
                    }
                )
            )
        ])
    }

    private func status(_ path: FieldPath) -> FieldTree {
        guard let field = schema.statusField(path) else { return .map([:]) }
        let description: FieldTree = .map(["description": .text(field.summary)])
        switch field.kind {
        case .boolean: return .map(["type": "boolean"]).adding(description)
        case .integer: return .map(["type": "integer", "format": "int64"]).adding(description)
        case .text: return .map(["type": "string"]).adding(description)
        case .choice(let words):
            return .map(["type": "string", "enum": .texts(words)]).adding(description)
        case .time: return .map(["type": "string", "format": "date-time"]).adding(description)
        case .texts:
            return .map(["type": "array", "items": .map(["type": "string"])]).adding(description)
                .adding(["x-kubernetes-list-type": "atomic"])
        case .object: return object(below: path, description)
        case .list(let key):
            return .map(["type": "array"]).adding(description).adding([
                "x-kubernetes-list-type": "map",
                "x-kubernetes-list-map-keys": [.text(key)],
                "items": object(below: path, .map([:])),
            ])
        }
    }

    private func object(below path: FieldPath, _ description: FieldTree) -> FieldTree {
        let fields = schema.status.filter { $0.path.parent == path }
        let required = fields.filter(\.isRequired).map(\.name)
        let properties = fields.map { FieldTree.Field($0.name, status($0.path)) }
        return .map(["type": "object"]).adding(description)
            .adding(required.isEmpty ? .map([:]) : .map(["required": .texts(required)]))
            .adding(["properties": FieldTree(.map(properties))])
    }
}
