/// Parses JSON directly into an `Object`. Through `Codable`, each value's type would have to be
/// found by trying one after the other.
struct ObjectParser {
    struct Invalid: Error, CustomStringConvertible {
        let offset: Int

        var description: String { "invalid JSON at byte \(offset)" }
    }

    /// Deeper nesting could overflow the stack.
    private static let maxDepth = 256

    private let bytes: [UInt8]
    private var offset = 0

    static func parse(_ bytes: [UInt8]) throws(Invalid) -> Object {
        var parser = ObjectParser(bytes: bytes)
        let object = try parser.value(depth: 0)
        parser.skipSpace()
        guard parser.offset == bytes.count else { throw parser.invalid }
        return object
    }

    private var invalid: Invalid { Invalid(offset: offset) }

    /// Zero at the end of the input, since a zero byte is never valid JSON.
    private var current: UInt8 { offset < bytes.count ? bytes[offset] : 0 }

    private mutating func skipSpace() {
        while current == 0x20 || current == 0x0A || current == 0x0D || current == 0x09 {
            offset += 1
        }
    }

    private mutating func take(_ symbol: Unicode.Scalar) -> Bool {
        skipSpace()
        guard current == UInt8(ascii: symbol) else { return false }
        offset += 1
        return true
    }

    private mutating func take(word: String) -> Bool {
        guard bytes[offset...].starts(with: word.utf8) else { return false }
        offset += word.utf8.count
        return true
    }

    private mutating func value(depth: Int) throws(Invalid) -> Object {
        guard depth < Self.maxDepth else { throw invalid }
        if take("\"") { return .string(try string()) }
        if take("{") { return try map(depth: depth + 1) }
        if take("[") { return try list(depth: depth + 1) }
        if take(word: "true") { return .bool(true) }
        if take(word: "false") { return .bool(false) }
        if take(word: "null") { return .null }
        return try number()
    }

    private mutating func map(depth: Int) throws(Invalid) -> Object {
        var fields: [String: Object] = [:]
        if take("}") { return .map(fields) }
        repeat {
            guard take("\"") else { throw invalid }
            let key = try string()
            guard take(":") else { throw invalid }
            fields[key] = try value(depth: depth)
        } while take(",")
        guard take("}") else { throw invalid }
        return .map(fields)
    }

    private mutating func list(depth: Int) throws(Invalid) -> Object {
        var items: [Object] = []
        if take("]") { return .list(items) }
        repeat { items.append(try value(depth: depth)) } while take(",")
        guard take("]") else { throw invalid }
        return .list(items)
    }

    private mutating func number() throws(Invalid) -> Object {
        let start = offset
        while (0x30...0x39).contains(current) || "+-.eE".utf8.contains(current) { offset += 1 }
        let text = String(decoding: bytes[start..<offset], as: UTF8.self)
        if let integer = Int64(text) { return .integer(integer) }
        guard let number = Double(text), number.isFinite else { throw invalid }
        if let integer = Int64(exactly: number) { return .integer(integer) }
        return .number("\(number)")
    }

    /// Reads from after the opening quote.
    private mutating func string() throws(Invalid) -> String {
        var unescaped: [UInt8] = []
        while true {
            let start = offset
            while current >= 0x20, current != UInt8(ascii: "\""), current != UInt8(ascii: "\\") {
                offset += 1
            }
            let (run, end) = (bytes[start..<offset], current)
            guard end >= 0x20 else { throw invalid }
            offset += 1
            let isLast = end == UInt8(ascii: "\"")
            if isLast, unescaped.isEmpty { return String(decoding: run, as: UTF8.self) }
            unescaped += run
            if isLast { return String(decoding: unescaped, as: UTF8.self) }
            UTF8.encode(try escaped()) { unescaped.append($0) }
        }
    }

    /// Reads from after the backslash.
    private mutating func escaped() throws(Invalid) -> Unicode.Scalar {
        let letter = Unicode.Scalar(current)
        offset += 1
        switch letter {
        case "\"", "\\", "/": return letter
        case "b": return "\u{8}"
        case "f": return "\u{C}"
        case "n": return "\n"
        case "r": return "\r"
        case "t": return "\t"
        case "u": break
        default: throw invalid
        }
        var code = try codeUnit()
        if (0xD800..<0xDC00).contains(code), take(word: "\\u") {
            let low = try codeUnit()
            guard (0xDC00..<0xE000).contains(low) else { throw invalid }
            code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00)
        }
        guard let scalar = Unicode.Scalar(code) else { throw invalid }
        return scalar
    }

    private mutating func codeUnit() throws(Invalid) -> UInt32 {
        var code: UInt32 = 0
        for _ in 0..<4 {
            guard let digit = Character(Unicode.Scalar(current)).hexDigitValue else {
                throw invalid
            }
            code = code * 16 + UInt32(digit)
            offset += 1
        }
        return code
    }
}
