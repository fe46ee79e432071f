extension FieldTree {
    /// Any encodable value as a tree, its fields in the order in which the type declares them.
    ///
    /// Use it only for this package's types, whose encoding cannot fail.
    package init(encoding value: some Encodable) {
        let encoder = TreeEncoder()
        do {
            try value.encode(to: encoder)
        } catch {
            fatalError("\(type(of: value)) cannot be encoded: \(error)")
        }
        self = encoder.tree
    }
}

/// Collects the encoding of one value. It tracks no coding path, because it throws no errors.
private final class TreeEncoder: Encoder {
    private enum Content {
        case value(FieldTree.Value)
        case list([TreeEncoder])
        case map([(key: String, node: TreeEncoder)])
    }

    private var content = Content.map([])

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    var tree: FieldTree {
        switch content {
        case .value(let value): FieldTree(value)
        case .list(let items): FieldTree(.list(items.map(\.tree)))
        case .map(let fields): FieldTree(.map(fields.map { FieldTree.Field($0.key, $0.node.tree) }))
        }
    }

    var count: Int { if case .list(let items) = content { items.count } else { 0 } }

    func set(_ value: FieldTree.Value) {
        content = .value(value)
    }

    func append() -> TreeEncoder {
        let item = TreeEncoder()
        if case .list(let items) = content { content = .list(items + [item]) }
        return item
    }

    func field(_ key: String) -> TreeEncoder {
        let node = TreeEncoder()
        if case .map(let fields) = content { content = .map(fields + [(key, node)]) }
        return node
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(KeyedTreeContainer<Key>(node: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        if count == 0 { content = .list([]) }
        return TreeListContainer(node: self)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }
}

private struct KeyedTreeContainer<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let node: TreeEncoder
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) throws {
        node.field(key.stringValue).set(.null)
    }

    func encode(_ value: some Encodable, forKey key: Key) throws {
        try value.encode(to: node.field(key.stringValue))
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy keyType: Nested.Type,
        forKey key: Key
    ) -> KeyedEncodingContainer<Nested> {
        superEncoder(forKey: key).container(keyedBy: keyType)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        superEncoder(forKey: key).unkeyedContainer()
    }

    func superEncoder() -> any Encoder { node.field("super") }
    func superEncoder(forKey key: Key) -> any Encoder { node.field(key.stringValue) }
}

private struct TreeListContainer: UnkeyedEncodingContainer {
    let node: TreeEncoder
    var codingPath: [any CodingKey] { [] }
    var count: Int { node.count }

    func encodeNil() throws {
        node.append().set(.null)
    }

    func encode(_ value: some Encodable) throws {
        try value.encode(to: node.append())
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy keyType: Nested.Type
    ) -> KeyedEncodingContainer<Nested> {
        superEncoder().container(keyedBy: keyType)
    }

    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
        superEncoder().unkeyedContainer()
    }

    func superEncoder() -> any Encoder { node.append() }
}

extension TreeEncoder: SingleValueEncodingContainer {
    func encodeNil() throws { self.set(.null) }
    func encode(_ value: Bool) throws { self.set(.bool(value)) }
    func encode(_ value: String) throws { self.set(.string(value)) }
    func encode(_ value: Double) throws { self.set(.number("\(value)")) }
    func encode(_ value: Float) throws { self.set(.number("\(value)")) }
    func encode(_ value: Int) throws { encodeInteger(value) }
    func encode(_ value: Int8) throws { encodeInteger(value) }
    func encode(_ value: Int16) throws { encodeInteger(value) }
    func encode(_ value: Int32) throws { encodeInteger(value) }
    func encode(_ value: Int64) throws { encodeInteger(value) }
    func encode(_ value: UInt) throws { encodeInteger(value) }
    func encode(_ value: UInt8) throws { encodeInteger(value) }
    func encode(_ value: UInt16) throws { encodeInteger(value) }
    func encode(_ value: UInt32) throws { encodeInteger(value) }
    func encode(_ value: UInt64) throws { encodeInteger(value) }
    func encode(_ value: some Encodable) throws { try value.encode(to: self) }

    private func encodeInteger(_ value: some FixedWidthInteger) {
        self.set(Int64(exactly: value).map { .integer($0) } ?? .number("\(value)"))
    }
}
