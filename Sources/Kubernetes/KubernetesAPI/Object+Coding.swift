package import ClusterAPI

extension Object {
    package init(_ tree: FieldTree) {
        switch tree.value {
        case .null: self = .null
        case .bool(let flag): self = .bool(flag)
        case .integer(let number): self = .integer(number)
        case .number(let text): self = .number(text)
        case .string(let text): self = .string(text)
        case .list(let items): self = .list(items.map { Object($0) })
        case .map(let fields):
            var map: [String: Object] = [:]
            for field in fields { map[field.key] = Object(field.value) }
            self = .map(map)
        }
    }

    /// The value in the form that resources are decoded from, with sorted keys.
    package var tree: FieldTree {
        switch self {
        case .null: return FieldTree(.null)
        case .bool(let flag): return FieldTree(.bool(flag))
        case .integer(let number): return FieldTree(.integer(number))
        case .number(let text): return FieldTree(.number(text))
        case .string(let text): return FieldTree(.string(text))
        case .list(let items): return FieldTree(.list(items.map { $0.tree }))
        case .map(let map):
            let sorted = map.sorted { $0.key < $1.key }
            return FieldTree(.map(sorted.map { FieldTree.Field($0.key, $0.value.tree) }))
        }
    }

    package init(json: [UInt8]) throws {
        var reader = JSONReader(json)
        self = try reader.document()
    }

    /// Compact JSON with sorted keys, so equal objects give equal text.
    ///
    /// A Pod's fingerprint hashes these bytes. `JSONEncoder` escapes line breaks and tabs
    /// differently, which would recreate Pods.
    package var json: String {
        switch self {
        case .null: return "null"
        case .bool(let flag): return "\(flag)"
        case .integer(let number): return "\(number)"
        case .number(let text):
            // YAML has spellings that JSON lacks, such as `.5` and `.inf`.
            guard let number = Double(text), number.isFinite else { return Self.quoted(text) }
            return "\(number)"
        case .string(let text): return Self.quoted(text)
        case .list(let items):
            let parts: [String] = items.map { $0.json }
            return "[\(parts.joined(separator: ","))]"
        case .map(let map):
            let sorted = map.sorted { $0.key < $1.key }
            let parts: [String] = sorted.map { "\(Self.quoted($0.key)):\($0.value.json)" }
            return "{\(parts.joined(separator: ","))}"
        }
    }

    private static func quoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            if scalar.value < 0x20 {
                result += scalar.value < 0x10 ? "\\u000" : "\\u00"
                result += String(scalar.value, radix: 16)
            } else {
                if scalar == "\"" || scalar == "\\" { result += "\\" }
                result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }
}
