/// A field that holds other fields.
package struct FieldGroup: Sendable {
    package let path: FieldPath
    package let summary: String
    /// Whether this is one of several mutually exclusive groups. All other groups are present by
    /// default, with their fields' defaults.
    package let isAlternative: Bool

    /// Server-side apply replaces the group as a unit, so that two managers' fields never mix.
    let isAtomic: Bool
    var limit: RuntimeLimit?

    init(_ path: String, isAlternative: Bool = false, isAtomic: Bool = false, _ summary: String) {
        self.isAtomic = isAtomic
        self.path = FieldPath(parsing: path)
        self.summary = summary
        self.isAlternative = isAlternative
    }

    /// A reference to a Secret, which replaces the sibling field `file` on Kubernetes.
    static func secret(_ path: String, replacing file: String) -> FieldGroup {
        FieldGroup(path, isAlternative: true, "Kubernetes only. A Secret in place of \(file).")
    }
}
