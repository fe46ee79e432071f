/// A key range, as used in etcd's requests and permissions.
package struct KeySpan: Hashable, Sendable, Codable, Comparable {
    package let start: [UInt8]
    /// Exclusive; nil for all keys from `start` on.
    package let end: [UInt8]?

    /// - Parameter rangeEnd: Empty for one key, and a zero byte for no end.
    package init(key: [UInt8], rangeEnd: [UInt8]) {
        start = key
        end = rangeEnd == [0] ? nil : rangeEnd.isEmpty ? key + [0] : rangeEnd
    }

    package init(prefix: [UInt8]) {
        var end = prefix
        while end.last == 0xFF { end.removeLast() }
        if !end.isEmpty { end[end.count - 1] += 1 }
        self.init(key: prefix.isEmpty ? [0] : prefix, rangeEnd: end.isEmpty ? [0] : end)
    }

    package var rangeEnd: [UInt8] { end ?? [0] }

    package func contains(_ key: some Collection<UInt8>) -> Bool {
        !key.lexicographicallyPrecedes(start) && end.map(key.lexicographicallyPrecedes) ?? true
    }

    package func overlaps(_ other: KeySpan) -> Bool {
        contains(other.start) || other.contains(start)
    }

    package static func < (left: KeySpan, right: KeySpan) -> Bool {
        left.start.lexicographicallyPrecedes(right.start)
    }

    /// The same keys as sorted spans that do not overlap.
    package static func merging(_ spans: [KeySpan]) -> [KeySpan] {
        var merged: [KeySpan] = []
        for span in spans.sorted() {
            guard let last = merged.last, last.contains(span.start) else {
                merged.append(span)
                continue
            }
            guard let end = last.end, span.contains(end) else { continue }
            merged[merged.count - 1] = KeySpan(key: last.start, rangeEnd: span.rangeEnd)
        }
        return merged
    }
}

/// One entry of an EtcdUser's `spec.permissions`.
package struct Permission: Hashable, Sendable {
    package enum Access: String, CaseIterable, Hashable, Sendable, Codable {
        case read = "Read"
        case write = "Write"
        case readWrite = "ReadWrite"
    }

    package enum Keys: Hashable, Sendable {
        case prefix(String)
        case key(String)
        case range(from: String, to: String)
    }

    package let keys: Keys
    package let access: Access

    package init(_ keys: Keys, _ access: Access) {
        self.keys = keys
        self.access = access
    }

    /// The key and range end that etcd stores.
    package var bounds: (key: [UInt8], rangeEnd: [UInt8]) {
        switch keys {
        case .prefix(let prefix): (Array(prefix.utf8), KeySpan(prefix: Array(prefix.utf8)).rangeEnd)
        case .key(let key): (Array(key.utf8), [])
        case .range(let key, let end): (Array(key.utf8), Array(end.utf8))
        }
    }

    package var span: KeySpan { KeySpan(key: bounds.key, rangeEnd: bounds.rangeEnd) }

    /// Names the keys in a status and in metrics.
    package var label: String {
        switch keys {
        case .prefix(let prefix): "\(prefix)*"
        case .key(let key): key
        case .range(let key, let end): "[\(key), \(end))"
        }
    }
}

extension Permission {
    static let maxCount = 64
    static let expectation =
        "a list of at most \(maxCount) maps, each with access, and either prefix or key"

    static let openAPI: FieldTree = {
        func text(_ description: String) -> FieldTree {
            .map([
                "type": "string", "minLength": 1, "maxLength": 1024,
                "description": .text(description),
            ])
        }
        let access: FieldTree = .map([
            "type": "string", "enum": .texts(Access.allCases.map(\.rawValue)),
        ])
        let rule: FieldTree = .map([
            "rule": "has(self.prefix) != has(self.key) && (has(self.key) || !has(self.rangeEnd))",
            "message": "set either prefix, or key with an optional rangeEnd",
        ])
        let item: FieldTree = .map([
            "type": "object", "required": .texts(["access"]),
            "properties": .map([
                "prefix": text("All keys with this prefix."),
                "key": text("One key, or the first of a range."),
                "rangeEnd": text("The first key after the range."), "access": access,
            ]),
            "x-kubernetes-validations": FieldTree(.list([rule])),
        ])
        return .map([
            "type": "array", "maxItems": FieldTree(.integer(Int64(maxCount))), "items": item,
            "x-kubernetes-list-type": "atomic",
        ])
    }()

    var tree: FieldTree {
        let fields: FieldTree =
            switch keys {
            case .prefix(let prefix): .map(["prefix": .text(prefix)])
            case .key(let key): .map(["key": .text(key)])
            case .range(let key, let end): .map(["key": .text(key), "rangeEnd": .text(end)])
            }
        return fields.adding(["access": .text(access.rawValue)])
    }

    static func list(from value: FieldTree.Value) throws(ValueError) -> [Permission] {
        guard case .list(let items) = value, items.count <= maxCount else {
            throw ValueError(expected: expectation)
        }
        return try items.enumerated().map { index, item throws(ValueError) in
            try entry(item) {
                ValueError(expected: expectation, hint: "; entry \(index + 1) \($0)")
            }
        }
    }

    private static func entry(
        _ tree: FieldTree,
        fault: (String) -> ValueError
    ) throws(ValueError) -> Permission {
        var texts: [String: String] = [:]
        for field in tree.fields {
            guard ["prefix", "key", "rangeEnd", "access"].contains(field.key) else {
                throw fault("has the unknown field \(field.key)")
            }
            // An unset variable in a template must not grant every key.
            guard case .string(let text) = field.value.value, (1...1024).contains(text.utf8.count)
            else { throw fault("needs a string of 1 to 1024 bytes as \(field.key)") }
            texts[field.key] = text
        }
        guard let access = texts["access"].flatMap(Access.init) else {
            throw fault("needs the access Read, Write or ReadWrite")
        }
        switch (texts["prefix"], texts["key"], texts["rangeEnd"]) {
        case (let prefix?, nil, nil): return Permission(.prefix(prefix), access)
        case (nil, let key?, nil): return Permission(.key(key), access)
        case (nil, let key?, let end?):
            guard end == "\0" || key.utf8.lexicographicallyPrecedes(end.utf8) else {
                throw fault("has a rangeEnd that does not follow its key")
            }
            return Permission(.range(from: key, to: end), access)
        default: throw fault("needs either prefix, or key with an optional rangeEnd")
        }
    }
}

/// Uses the same format as the spec.
extension Permission: Codable {
    package init(from decoder: any Decoder) throws {
        self = try Self.entry(try FieldTree(from: decoder)) {
            ValueError(expected: Self.expectation, hint: "; an entry \($0)")
        }
    }

    package func encode(to encoder: any Encoder) throws { try tree.encode(to: encoder) }
}
