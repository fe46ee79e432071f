/// A position in the source. Lines and columns start at 1, and columns count characters.
package struct SourceMark: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let line: Int
    package let column: Int

    package init(line: Int, column: Int) {
        self.line = line
        self.column = column
    }

    package var description: String { "\(line):\(column)" }

    package static func < (left: SourceMark, right: SourceMark) -> Bool {
        (left.line, left.column) < (right.line, right.column)
    }
}

/// An untyped resource tree, the intermediate form between text formats and resource types.
///
/// YAML, JSON and state files are parsed into it, `EtcdCluster.decode(_:)` reads it, and
/// `EtcdCluster.tree` produces it. Marks give each value's position in the source, if any.
package struct FieldTree: Hashable, Sendable {
    package indirect enum Value: Hashable, Sendable {
        case null
        case bool(Bool)
        case integer(Int64)
        /// The source text of a number that is not a 64-bit integer.
        case number(String)
        case string(String)
        case list([FieldTree])
        /// In source order. Keys are unique.
        case map([Field])
    }

    package struct Field: Hashable, Sendable {
        package let key: String
        package let keyMark: SourceMark?
        package let value: FieldTree

        package init(_ key: String, _ value: FieldTree, keyMark: SourceMark? = nil) {
            self.key = key
            self.value = value
            self.keyMark = keyMark
        }
    }

    package let value: Value
    package let mark: SourceMark?

    package init(_ value: Value, mark: SourceMark? = nil) {
        self.value = value
        self.mark = mark
    }

    /// The fields of a map; empty for any other value.
    package var fields: [Field] {
        if case .map(let fields) = value { fields } else { [] }
    }

    package subscript(key: String) -> FieldTree? {
        fields.first { $0.key == key }?.value
    }

    /// Describes the value for messages, such as `a list` or `"three"`.
    package var kindDescription: String {
        switch value {
        case .null: "null"
        case .bool(let value): "\(value)"
        case .integer(let value): "\(value)"
        case .number(let text): text
        case .string(let text) where text.count <= 60: "\"\(text)\""
        case .string: "a long string"
        case .list: "a list"
        case .map: "a map"
        }
    }
}
