import Encoding

/// Turns the JSON values of a body into binary requests, by the rules of etcd's Go libraries.
/// SwiftProtobuf's rules differ from both dialects for most types, and have no options for that.
struct GatewayDecoder {
    typealias Invalid = GatewayScanner.Invalid

    private var scanner: GatewayScanner
    private let dialect: GatewayDialect
    private let maxDepth: Int

    /// - Parameter maxDepth: How many messages may be nested, which bounds the recursion.
    init(_ body: [UInt8], _ dialect: GatewayDialect, maxDepth: Int) {
        scanner = GatewayScanner(body, dialect)
        self.dialect = dialect
        self.maxDepth = maxDepth
    }

    /// The next request, given its full protobuf type name; nil at the end of the body.
    mutating func next(_ type: String) throws(Invalid) -> [UInt8]? {
        try scanner.scanValue() ? try message(0, type, depth: 1) : nil
    }

    private func message(_ token: Int, _ type: String, depth: Int) throws(Invalid) -> [UInt8] {
        if dialect == .v1, isNull(token) { return [] }
        guard starts(token, with: "{") else { throw Invalid(reason: "\(type) must be an object") }
        guard depth <= maxDepth else { throw Invalid(reason: "messages are nested too deeply") }
        let fields = GatewaySchema.messages[type] ?? []
        var encoded: [UInt8] = []
        var choice: [UInt8] = []
        for (field, value) in zip(fields, try values(in: token, of: fields)) {
            guard let value, !isNull(value) else { continue }
            if field.isRepeated {
                guard starts(value, with: "[") else { throw invalid(field) }
                for item in children(value) { try append(item, field, to: &encoded, depth) }
            } else if field.isInOneof {
                guard choice.isEmpty || dialect == .v1 else {
                    throw Invalid(reason: "\(field.name) conflicts with another field of \(type)")
                }
                // In `v1` the field that is declared last wins.
                choice = []
                try append(value, field, to: &choice, depth)
            } else {
                try append(value, field, to: &encoded, depth)
            }
        }
        return encoded + choice
    }

    /// The token of each field's value. Unknown names are ignored.
    private func values(in object: Int, of fields: [GatewayField]) throws(Invalid) -> [Int?] {
        var values = [Int?](repeating: nil, count: fields.count)
        var hasJSONName = [Bool](repeating: false, count: fields.count)
        let members = children(object)
        for member in stride(from: 0, to: members.count, by: 2) {
            let name = string(members[member]) ?? []
            let index = fields.firstIndex {
                name.elementsEqual($0.name.utf8) || name.elementsEqual($0.jsonName.utf8)
            }
            guard let index else { continue }
            guard values[index] == nil || dialect == .v1 else {
                throw Invalid(reason: "duplicate field \(fields[index].name)")
            }
            // In `v1` the last value wins, but the camel case name wins over the other.
            let isJSONName = name.elementsEqual(fields[index].jsonName.utf8)
            if isJSONName || !hasJSONName[index] { values[index] = members[member + 1] }
            if isJSONName { hasJSONName[index] = true }
        }
        return values
    }

    private func append(
        _ token: Int,
        _ field: GatewayField,
        to encoded: inout [UInt8],
        _ depth: Int
    ) throws(Invalid) {
        // Default values are left out, so that they do not count towards the request size limit.
        let keepsDefault = field.isRepeated || field.isInOneof
        func append(varint: UInt64?) throws(Invalid) {
            guard let varint else { throw invalid(field) }
            guard varint != 0 || keepsDefault else { return }
            encoded.append(varint: field.number << 3)
            encoded.append(varint: varint)
        }
        func append(bytes: [UInt8]?, always: Bool = false) throws(Invalid) {
            guard let bytes else { throw invalid(field) }
            guard !bytes.isEmpty || keepsDefault || always else { return }
            encoded.append(varint: field.number << 3 | 2)
            encoded.append(varint: UInt64(bytes.count))
            encoded += bytes
        }
        // `v1` reads a null in an array as the default value.
        let isDefault = dialect == .v1 && isNull(token)
        switch field.kind {
        case .bool:
            try append(varint: starts(token, with: "t") ? 1 : starts(token, with: "f") ? 0 : nil)
        case .int64: try append(varint: integer(token).map { UInt64(bitPattern: $0) })
        case .uint64: try append(varint: integer(token))
        case .string: try append(bytes: isDefault ? [] : string(token).map { Array($0) })
        case .bytes: try append(bytes: bytes(token))
        case .message(let type):
            try append(bytes: try message(token, type, depth: depth + 1), always: true)
        case .enumeration(let names):
            if let name = dialect == .v1 ? quoted(token) : string(token) {
                let number = names.firstIndex { name.elementsEqual($0.utf8) }
                // `v2` ignores an unknown name as it does an unknown field.
                if number != nil || dialect == .v1 { try append(varint: number.map { UInt64($0) }) }
            } else {
                let number: Int32? = isDefault ? 0 : GatewayNumber.integer(text(token), dialect)
                try append(varint: number.map { UInt64(truncatingIfNeeded: $0) })
            }
        }
    }

    private func integer<Integer: FixedWidthInteger>(_ token: Int) -> Integer? {
        guard dialect == .v1, var inner = quoted(token) else {
            return GatewayNumber.integer(string(token) ?? text(token), dialect)
        }
        // `v1` drops the quotes and parses what was between them as JSON.
        inner = inner.drop { $0 == UInt8(ascii: " ") }
        while inner.last == UInt8(ascii: " ") { inner.removeLast() }
        return inner.elementsEqual("null".utf8) ? 0 : GatewayNumber.integer(inner, dialect)
    }

    private func bytes(_ token: Int) -> [UInt8]? {
        if let text = string(token) { return GatewayText.base64(text, dialect) }
        guard dialect == .v1, starts(token, with: "[") else { return nil }
        let items = children(token)
        let bytes = items.compactMap { (item: Int) -> UInt8? in
            isNull(item) ? 0 : GatewayNumber.integer(text(item), dialect)
        }
        return bytes.count == items.count ? bytes : nil
    }

    private func invalid(_ field: GatewayField) -> Invalid {
        Invalid(reason: "invalid value for the field \(field.name)")
    }

    // MARK: Tokens

    private func text(_ token: Int) -> ArraySlice<UInt8> {
        scanner.bytes[scanner.tokens[token].range]
    }

    private func starts(_ token: Int, with character: Unicode.Scalar) -> Bool {
        text(token).first == UInt8(ascii: character)
    }

    private func isNull(_ token: Int) -> Bool { starts(token, with: "n") }

    /// The text between a string's quotes, with its escapes; nil for other tokens.
    private func quoted(_ token: Int) -> ArraySlice<UInt8>? {
        starts(token, with: "\"") ? text(token).dropFirst().dropLast() : nil
    }

    private func string(_ token: Int) -> ArraySlice<UInt8>? {
        quoted(token).flatMap { GatewayText.unescaped($0, dialect) }
    }

    private func children(_ token: Int) -> [Int] {
        var children: [Int] = []
        var child = token + 1
        while child < scanner.tokens[token].next {
            children.append(child)
            child = scanner.tokens[child].next
        }
        return children
    }
}
