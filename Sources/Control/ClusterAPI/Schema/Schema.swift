/// A resource's fields and rules as data.
///
/// One table drives decoding (`Resource.decode(_:in:)`), encoding (`Resource.tree`), the `explain`
/// command and the CustomResourceDefinition, so that they agree.
package struct Schema<Kind: Resource>: Sendable {
    /// The user-facing description of the resource.
    package let summary: String
    package let groups: [FieldGroup]
    /// In the order in which they are read and written.
    package let fields: [SchemaField<Kind>]
    package let refusals: [FieldRefusal]
    var rules: [SpecRule<Kind>] = []
    /// Paths that other operators and charts use, with the fields that they probably mean.
    package var synonyms: [String: [String]] = [:]
    package let status: [StatusField]
    /// How an edit of each field is applied to a running cluster, keyed by field path.
    package var convergences: [String: EditEffect] = [:]
    /// Edits that a running cluster rejects even though the new spec is valid.
    package var transitions: [TransitionRule] = []
    package let columns: [PrinterColumn]

    package func field(_ path: FieldPath) -> SchemaField<Kind>? {
        fields.first { $0.path == path }
    }

    package func statusField(_ path: FieldPath) -> StatusField? {
        status.first { $0.path == path }
    }

    package func group(_ path: FieldPath) -> FieldGroup? {
        groups.first { $0.path == path }
    }

    func refusal(_ path: FieldPath) -> FieldRefusal? {
        refusals.first { $0.path == path }
    }

    /// The names of a group's direct children, in schema order.
    package func names(below path: FieldPath) -> [String] {
        let depth = path.names.count
        var names: [String] = []
        for field in fields where field.path.isBelow(path) {
            let name = field.path.names[depth]
            if !names.contains(name) { names.append(name) }
        }
        return names
    }

    package var paths: [FieldPath] { groups.map(\.path) + fields.map(\.path) }

    /// The messages of the rules on a field or group, excluding those implied by its type.
    package func ruleMessages(at path: FieldPath) -> [String] {
        let own = fields.filter { $0.path == path }.flatMap(\.celRules)
        return (own + rules.compactMap(\.cel)).filter { $0.place == path }.map(\.message)
    }

    /// All CRD validation rules: type bounds, per-field rules and cross-field rules.
    package var celRules: [CELRule] {
        fields.flatMap { $0.type.celRules(at: $0.path) + $0.celRules } + rules.compactMap(\.cel)
    }
}
