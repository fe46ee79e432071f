/// Encodes as plain data: a map as an object, a list as an array.
extension FieldTree: Codable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) {
            self.stringValue = stringValue
        }

        init?(intValue: Int) {
            nil
        }
    }

    /// Tries the most common types first, because each wrong guess throws an error.
    package init(from decoder: any Decoder) throws {
        let single = try decoder.singleValueContainer()
        if single.decodeNil() {
            self.init(.null)
        } else if let map = try? decoder.container(keyedBy: Key.self) {
            // The decoder's key order is arbitrary. Sort, so that equal input gives equal trees.
            let keys = map.allKeys.sorted { $0.stringValue < $1.stringValue }
            self.init(.map(try keys.map { try FieldTree.field($0, of: map) }))
        } else if let number = try? single.decode(Int64.self) {
            self.init(.integer(number))
        } else if let flag = try? single.decode(Bool.self) {
            self.init(.bool(flag))
        } else if let text = try? single.decode(String.self) {
            self.init(.string(text))
        } else if let number = try? single.decode(Double.self) {
            self.init(.number("\(number)"))
        } else {
            var list = try decoder.unkeyedContainer()
            var items: [FieldTree] = []
            while !list.isAtEnd { items.append(try list.decode(FieldTree.self)) }
            self.init(.list(items))
        }
    }

    /// Fast path: most values are strings, which need no nested decoder.
    private static func field(_ key: Key, of map: KeyedDecodingContainer<Key>) throws -> Field {
        if let text = try? map.decode(String.self, forKey: key) {
            return Field(key.stringValue, FieldTree(.string(text)))
        }
        return Field(key.stringValue, try map.decode(FieldTree.self, forKey: key))
    }

    package func encode(to encoder: any Encoder) throws {
        switch value {
        case .map(let fields):
            var container = encoder.container(keyedBy: Key.self)
            for field in fields {
                let key = Key(stringValue: field.key)
                // Fast path: common scalars need no nested encoder.
                switch field.value.value {
                case .string(let text): try container.encode(text, forKey: key)
                case .integer(let number): try container.encode(number, forKey: key)
                case .bool(let flag): try container.encode(flag, forKey: key)
                default: try container.encode(field.value, forKey: key)
                }
            }
        case .list(let items):
            var container = encoder.unkeyedContainer()
            for item in items { try container.encode(item) }
        case .null:
            var container = encoder.singleValueContainer()
            try container.encodeNil()
        case .bool(let flag):
            var container = encoder.singleValueContainer()
            try container.encode(flag)
        case .integer(let number):
            var container = encoder.singleValueContainer()
            try container.encode(number)
        case .number(let text):
            var container = encoder.singleValueContainer()
            if let number = Double(text) {
                try container.encode(number)
            } else {
                try container.encode(text)
            }
        case .string(let text):
            var container = encoder.singleValueContainer()
            try container.encode(text)
        }
    }
}
