/// An extra constraint on a map's entries, in CEL for the API server and in Swift for the operator.
struct EntryRule: Sendable {
    /// The CEL rule for the map at `place`.
    let cel: @Sendable (_ place: FieldPath) -> CELRule
    /// Returns the error message for an invalid entry, or nil.
    let judge: @Sendable (_ key: String, _ value: String) -> String?
}

/// One field of a resource: its path, type, description and accessors. Its default is the value in
/// a newly initialized resource.
package struct SchemaField<Kind: Resource>: Sendable {
    struct Fault {
        /// The key of the invalid entry, if the field is a map.
        var key: String?
        let message: String
        let mark: SourceMark?
    }

    package let path: FieldPath
    package let type: FieldType
    /// One or two sentences for `explain`.
    package let summary: String
    package let isRequired: Bool
    /// CRD validation rules in addition to those of the type.
    let celRules: [CELRule]
    /// Returns the field's value, or nil if it is absent.
    package let read: @Sendable (Kind) -> FieldTree.Value?
    /// Stores the value, or returns its faults and stores nothing.
    let write: @Sendable (inout Kind, FieldTree) -> [Fault]
    private var isDefaultFixed = true
    var limit: RuntimeLimit?

    package var name: String { path.names.last ?? "" }

    /// Nil when the field is absent by default.
    package var defaultValue: FieldTree? {
        let value = isRequired ? nil : read(Kind(metadata: Metadata(name: "")))
        return value.map { FieldTree($0) }
    }

    /// What the API server fills in; nil if only the operator knows the default.
    package var crdDefault: FieldTree? { isDefaultFixed ? defaultValue : nil }

    /// `crdDefault` as a user would write it; nil if it is absent or empty.
    package var defaultText: String? {
        switch crdDefault?.value {
        case .bool(let value): "\(value)"
        case .integer(let value): "\(value)"
        case .number(let text), .string(let text): text.isEmpty ? nil : text
        case .map, .list, .null, nil: nil
        }
    }

    init(
        _ path: String,
        _ type: FieldType,
        isRequired: Bool = false,
        celRules: [CELRule] = [],
        summary: String,
        read: @escaping @Sendable (Kind) -> FieldTree.Value?,
        write: @escaping @Sendable (inout Kind, FieldTree) -> [Fault]
    ) {
        self.path = FieldPath(parsing: path)
        self.type = type
        self.summary = summary
        self.isRequired = isRequired
        self.celRules = celRules
        self.read = read
        self.write = write
    }

    /// A copy that is omitted from trees and CRD defaults while it has its default value.
    var absentByDefault: SchemaField {
        let fallback = defaultValue?.value
        let readAlways = read
        return SchemaField(
            path.description,
            type,
            celRules: celRules,
            summary: summary,
            read: { resource in
                let value = readAlways(resource)
                return value == fallback ? nil : value
            },
            write: write
        )
    }

    /// A copy without a default in the CRD. Unlike with `absentByDefault`, trees still have its
    /// initial value, which a new resource may not get without stating it.
    var defaultedByOperator: SchemaField {
        var copy = self
        copy.isDefaultFixed = false
        return copy
    }

    /// A field that holds one value, stored at a key path.
    init<Value>(
        _ path: String,
        _ type: FieldType,
        _ place: any FieldKeyPath<Value>,
        isRequired: Bool = false,
        summary: String,
        encode: @escaping @Sendable (Value) -> FieldTree.Value?,
        decode: @escaping @Sendable (FieldTree.Value) throws(ValueError) -> Value
    ) {
        self.init(path, type, isRequired: isRequired, summary: summary) { resource in
            encode(resource[keyPath: place])
        } write: { resource, tree in
            do throws(ValueError) {
                resource[keyPath: place] = try decode(tree.value)
                return []
            } catch {
                return [Fault(error, found: tree)]
            }
        }
    }

    typealias FieldKeyPath<Value> = WritableKeyPath<Kind, Value> & Sendable
}

extension SchemaField.Fault {
    init(_ error: ValueError, found tree: FieldTree, key: String? = nil) {
        let found = error.element ?? tree.kindDescription
        self.init(
            key: key,
            message: "expected \(error.expected), found \(found)\(error.hint)",
            mark: tree.mark
        )
    }
}
