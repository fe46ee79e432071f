/// Marks a field or a group that only one runtime has. The other refuses any value but the default.
struct RuntimeLimit: Sendable {
    let runtime: RuntimeKind
    /// What to do on the other runtime; nil to remove the field.
    let advice: String?
}

extension SchemaField {
    /// Call it last, since other modifiers return a new field.
    func only(on runtime: RuntimeKind, otherwise advice: String? = nil) -> SchemaField {
        var copy = self
        copy.limit = RuntimeLimit(runtime: runtime, advice: advice)
        return copy
    }
}

extension FieldGroup {
    func only(on runtime: RuntimeKind, otherwise advice: String? = nil) -> FieldGroup {
        var copy = self
        copy.limit = RuntimeLimit(runtime: runtime, advice: advice)
        return copy
    }
}

extension Resource {
    /// The fields and groups that are set, although only another runtime has them.
    func fieldsOfOtherRuntimes(than runtime: RuntimeKind) -> [(path: String, advice: String?)] {
        let initial = Self(metadata: Metadata(name: ""))
        let fields = Self.schema.fields
        let limited =
            fields.map { ($0.path, $0.limit) } + Self.schema.groups.map { ($0.path, $0.limit) }
        return limited.compactMap { path, limit in
            guard let limit, limit.runtime != runtime else { return nil }
            let isSet = fields.contains { field in
                (field.path == path || field.path.isBelow(path))
                    && field.read(self) != field.read(initial)
            }
            return isSet ? (path: path.description, advice: limit.advice) : nil
        }
    }
}
