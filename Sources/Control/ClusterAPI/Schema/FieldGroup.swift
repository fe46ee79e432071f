/// A field that holds other fields.
package struct FieldGroup: Sendable {
    package let path: FieldPath
    package let summary: String
    /// One of several of which at most one may be there. All other groups are there by default,
    /// with the defaults of their fields.
    package let isAlternative: Bool

    init(_ path: String, isAlternative: Bool = false, _ summary: String) {
        self.path = FieldPath(parsing: path)
        self.summary = summary
        self.isAlternative = isAlternative
    }
}
