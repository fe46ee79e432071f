/// Parses strict RFC 8259 JSON into an `Object`, in memory that is bounded by the input's size.
///
/// The informers parse every watch event. `JSONDecoder` can only find a value's type by trying each
/// one, which makes it many times slower.
struct JSONReader {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    /// Deeper nesting could overflow the stack.
    private static let maxDepth = 256

    private let bytes: [UInt8]
    private var position = 0

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    mutating func document() throws(Failure) -> Object {
        let value = try value(depth: 0)
        skipSpace()
        guard position == bytes.count else { throw error("unexpected data after the value") }
        return value
    }

    private mutating func value(depth: Int) throws(Failure) -> Object {
        guard depth < Self.maxDepth else { throw error("nested too deeply") }
        skipSpace()
        guard let byte = peek else { throw error("a value was expected") }
        switch byte {
        case UInt8(ascii: "{"): return try object(depth: depth)
        case UInt8(ascii: "["): return try list(depth: depth)
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "t"): return try literal("true", .bool(true))
        case UInt8(ascii: "f"): return try literal("false", .bool(false))
        case UInt8(ascii: "n"): return try literal("null", .null)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return try number()
        default: throw error("a value was expected")
        }
    }

    private mutating func object(depth: Int) throws(Failure) -> Object {
        position += 1
        // A dictionary that grows key by key is slower.
        var fields: [(String, Object)] = []
        skipSpace()
        if take("}") { return .map([:]) }
        repeat {
            skipSpace()
            guard peek == UInt8(ascii: "\"") else { throw error("a name was expected") }
            let name = try string()
            skipSpace()
            guard take(":") else { throw error("a colon was expected") }
            fields.append((name, try value(depth: depth + 1)))
            skipSpace()
        } while take(",")
        guard take("}") else { throw error("a comma or the end of the object was expected") }
        return .map(Dictionary(fields) { _, last in last })
    }

    private mutating func list(depth: Int) throws(Failure) -> Object {
        position += 1
        var items: [Object] = []
        skipSpace()
        if take("]") { return .list([]) }
        repeat {
            items.append(try value(depth: depth + 1))
            skipSpace()
        } while take(",")
        guard take("]") else { throw error("a comma or the end of the list was expected") }
        return .list(items)
    }

    private mutating func literal(_ word: StaticString, _ value: Object) throws(Failure) -> Object {
        let expected = Array(word.description.utf8)
        guard bytes[position...].starts(with: expected) else { throw error("invalid literal") }
        position += expected.count
        return value
    }

    private mutating func number() throws(Failure) -> Object {
        let start = position
        _ = take("-")
        let digits = position
        try skipDigits()
        if bytes[digits] == UInt8(ascii: "0"), position > digits + 1 {
            throw error("number has a leading zero")
        }
        if take(".") { try skipDigits() }
        if take("e") || take("E") {
            if !take("+") { _ = take("-") }
            try skipDigits()
        }
        let text = String(decoding: bytes[start..<position], as: UTF8.self)
        if let whole = Int64(text) { return .integer(whole) }
        guard let number = Double(text), number.isFinite else {
            throw error("the number \(text) is out of range")
        }
        return Int64(exactly: number).map(Object.integer) ?? .number("\(number)")
    }

    private mutating func string() throws(Failure) -> String {
        position += 1
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        var content: [UInt8] = []
        while true {
            let start = position
            while let byte = peek, byte >= 0x20, byte != quote, byte != backslash { position += 1 }
            let run = bytes[start..<position]
            guard let end = peek else { throw error("unterminated string") }
            position += 1
            guard end >= 0x20 else { throw error("a control character in a string") }
            // Invalid UTF-8 becomes U+FFFD, as in Go.
            if end == quote, content.isEmpty { return String(decoding: run, as: UTF8.self) }
            content += run
            if end == quote { return String(decoding: content, as: UTF8.self) }
            content += try escape()
        }
    }

    private mutating func escape() throws(Failure) -> [UInt8] {
        guard let byte = peek else { throw error("unterminated string") }
        position += 1
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return [byte]
        case UInt8(ascii: "b"): return [0x08]
        case UInt8(ascii: "f"): return [0x0C]
        case UInt8(ascii: "n"): return [0x0A]
        case UInt8(ascii: "r"): return [0x0D]
        case UInt8(ascii: "t"): return [0x09]
        case UInt8(ascii: "u"): return try unicodeEscape()
        default: throw error("unknown escape")
        }
    }

    /// The UTF-8 of `XXXX` or of a surrogate pair `XXXX\uXXXX`; a lone surrogate becomes U+FFFD.
    private mutating func unicodeEscape() throws(Failure) -> [UInt8] {
        let unit = try hexadecimalUnit()
        var value = UInt32(unit)
        if UTF16.isLeadSurrogate(unit), bytes[position...].starts(with: Array("\\u".utf8)) {
            let beforeTrail = position
            position += 2
            let trail = try hexadecimalUnit()
            if UTF16.isTrailSurrogate(trail) {
                value = 0x10000 + (UInt32(unit) - 0xD800) << 10 + (UInt32(trail) - 0xDC00)
            } else {
                position = beforeTrail
            }
        }
        return Array(String(Character(Unicode.Scalar(value) ?? "\u{FFFD}")).utf8)
    }

    private mutating func hexadecimalUnit() throws(Failure) -> UInt16 {
        let text = String(decoding: bytes[position...].prefix(4), as: UTF8.self)
        // The integer parser alone would accept a sign.
        guard text.count == 4, text.allSatisfy(\.isHexDigit), let unit = UInt16(text, radix: 16)
        else {
            throw error("four hexadecimal digits were expected")
        }
        position += 4
        return unit
    }

    private var peek: UInt8? {
        position < bytes.count ? bytes[position] : nil
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard peek == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    private mutating func skipSpace() {
        while let byte = peek, byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D {
            position += 1
        }
    }

    private mutating func skipDigits() throws(Failure) {
        let start = position
        while let byte = peek, (0x30...0x39).contains(byte) { position += 1 }
        guard position > start else { throw error("a digit was expected") }
    }

    private func error(_ reason: String) -> Failure {
        Failure(description: "bad JSON at byte \(position): \(reason)")
    }
}
