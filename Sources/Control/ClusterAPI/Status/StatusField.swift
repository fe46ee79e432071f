/// Describes a status field for `explain` and the CRD. A test checks these descriptions against
/// `ClusterStatus`.
package struct StatusField: Sendable {
    package enum Kind: Hashable, Sendable {
        case boolean
        case integer
        case text
        case choice([String])
        /// An RFC 3339 timestamp.
        case time
        case texts
        case object
        /// A list of objects, identified by `key`. Their fields are children of this field's path.
        case list(key: String)

        /// For `explain`.
        package var name: String {
            switch self {
            case .boolean: "boolean"
            case .integer: "integer"
            case .text, .choice, .time: "string"
            case .texts: "[]string"
            case .object: "object"
            case .list: "[]object"
            }
        }
    }

    /// Holds only the field's name until `status(_:_:)` computes the full path.
    package private(set) var path: FieldPath
    package let kind: Kind
    package let summary: String
    package let isRequired: Bool
    private let children: [StatusField]

    private init(
        _ name: String,
        _ kind: Kind,
        _ summary: String,
        isRequired: Bool = false,
        children: [StatusField] = []
    ) {
        path = FieldPath([name])
        self.kind = kind
        self.summary = summary
        self.isRequired = isRequired
        self.children = children
    }

    package var name: String { path.names.last ?? "" }

    /// A resource's `status` and all fields below it, each group before its fields.
    static func status(_ fields: [StatusField], _ summary: String) -> [StatusField] {
        object("status", fields, summary).flattened(below: FieldPath())
    }

    private func flattened(below group: FieldPath) -> [StatusField] {
        let fullPath = group.appending(name)
        var fields = [self]
        fields[0].path = fullPath
        for child in children { fields += child.flattened(below: fullPath) }
        return fields
    }
}

extension StatusField {
    static func boolean(_ name: String, _ summary: String) -> Self { Self(name, .boolean, summary) }
    static func integer(_ name: String, _ summary: String) -> Self { Self(name, .integer, summary) }
    static func texts(_ name: String, _ summary: String) -> Self { Self(name, .texts, summary) }

    static func text(_ name: String, isRequired: Bool = false, _ summary: String) -> Self {
        Self(name, .text, summary, isRequired: isRequired)
    }

    static func time(_ name: String, isRequired: Bool = false, _ summary: String) -> Self {
        Self(name, .time, summary, isRequired: isRequired)
    }

    static func choice(
        _ name: String,
        _ words: [String],
        isRequired: Bool = false,
        _ summary: String
    ) -> Self {
        Self(name, .choice(words), summary, isRequired: isRequired)
    }

    static func object(_ name: String, _ fields: [Self], _ summary: String) -> Self {
        Self(name, .object, summary, children: fields)
    }

    static func list(_ name: String, key: String, _ fields: [Self], _ summary: String) -> Self {
        Self(name, .list(key: key), summary, children: fields)
    }
}
