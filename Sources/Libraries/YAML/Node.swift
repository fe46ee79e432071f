/// A YAML document or subtree, with its scalars kept as source text.
///
/// `{a: [1, "1"]}` is a mapping whose value is a sequence of two scalars. `resolved` reports that
/// the first is a number and the second a string.
package struct Node: Hashable, Sendable {
    package indirect enum Content: Hashable, Sendable {
        case scalar(Scalar)
        case sequence([Node])
        /// In source order. Keys are unique.
        case mapping([Pair])
    }

    package struct Scalar: Hashable, Sendable {
        package enum Style: Hashable, Sendable {
            case plain, singleQuoted, doubleQuoted, literal, folded
        }

        package let text: String
        package let style: Style

        package init(_ text: String, style: Style = .plain) {
            self.text = text
            self.style = style
        }
    }

    package struct Pair: Hashable, Sendable {
        package let key: String
        package let keyMark: Mark?
        package let value: Node

        package init(_ key: String, _ value: Node, keyMark: Mark? = nil) {
            self.key = key
            self.keyMark = keyMark
            self.value = value
        }
    }

    package let content: Content
    /// The explicit tag, such as `!!str`, if any.
    package let tag: Tag?
    /// The value's position; nil if the tree was not parsed from text.
    package let mark: Mark?

    package init(_ content: Content, tag: Tag? = nil, mark: Mark? = nil) {
        self.content = content
        self.tag = tag
        self.mark = mark
    }

    package subscript(key: String) -> Node? {
        guard case .mapping(let pairs) = content else { return nil }
        return pairs.first { $0.key == key }?.value
    }

    /// True for a null scalar, which includes a document that is empty or has only comments.
    package var isNull: Bool { resolved == .null }

    /// A scalar's typed value; nil for a sequence or mapping.
    package var resolved: ScalarValue? {
        if case .scalar(let scalar) = content { CoreSchema.resolve(scalar, tag: tag) } else { nil }
    }
}

/// The tags of YAML's core schema, the only ones that are accepted.
package enum Tag: String, CaseIterable, Hashable, Sendable {
    case string = "tag:yaml.org,2002:str"
    case integer = "tag:yaml.org,2002:int"
    case float = "tag:yaml.org,2002:float"
    case boolean = "tag:yaml.org,2002:bool"
    case null = "tag:yaml.org,2002:null"
    case sequence = "tag:yaml.org,2002:seq"
    case mapping = "tag:yaml.org,2002:map"
}
