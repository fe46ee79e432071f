/// A field that holds other fields.
package struct FieldGroup: Sendable {
    package let path: FieldPath
    package let summary: String
    /// One of several of which at most one may be there. All other groups are there by default,
    /// with the defaults of their fields.
    package let isAlternative: Bool

    /// Server-side apply replaces it whole, so that two authors' fields never mix.
    let isAtomic: Bool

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
