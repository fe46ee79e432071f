/// A resource's fields and rules as data.
///
/// One table serves reading (`Resource.decode(_:in:)`), writing (`Resource.tree`), the `explain`
/// command, the CustomResourceDefinition that an API server reads, and whatever else must agree
/// with them about what a field is.
package struct Schema<Kind: Resource>: Sendable {
    /// What the resource is, for people.
    package let summary: String
    package let groups: [FieldGroup]
    /// In the order in which they are read and written.
    package let fields: [SchemaField<Kind>]
    package let refusals: [FieldRefusal]
    var rules: [SpecRule<Kind>] = []
    /// What the operator writes.
    package let status: [StatusField]
    /// How an edit of a field reaches what runs, by the field's path.
    package var convergences: [String: Convergence] = [:]
    /// What running clusters refuse, though it is right in itself.
    package var transitions: [TransitionRule] = []
    /// What `kubectl get` shows.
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

    /// The names that may stand directly below a group, in the schema's order.
    package func names(below path: FieldPath) -> [String] {
        let depth = path.names.count
        var names: [String] = []
        for field in fields where field.path.isBelow(path) {
            let name = field.path.names[depth]
            if !names.contains(name) { names.append(name) }
        }
        return names
    }

    /// Every path a user may name: groups and fields.
    package var paths: [FieldPath] { groups.map(\.path) + fields.map(\.path) }

    /// What must hold about a field or between the fields of a group, besides what types say.
    package func ruleMessages(at path: FieldPath) -> [String] {
        let own = fields.filter { $0.path == path }.flatMap(\.celRules)
        return (own + rules.compactMap(\.cel)).filter { $0.place == path }.map(\.message)
    }

    /// Every rule that an API server checks: those of each field's type, of its own, and those
    /// between fields.
    package var celRules: [CELRule] {
        fields.flatMap { $0.type.celRules(at: $0.path) + $0.celRules } + rules.compactMap(\.cel)
    }
}
