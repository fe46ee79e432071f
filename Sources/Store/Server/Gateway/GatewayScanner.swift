/// Checks the syntax of the JSON values in a body and splits them into tokens. It does not recurse,
/// because an unknown field may be nested as deeply as Go allows.
struct GatewayScanner {
    struct Token {
        /// The text of a string (with its quotes), number or literal, or an opening bracket.
        let range: Range<Int>
        /// The index of the first token after this value and its contents.
        var next: Int
    }

    struct Invalid: Error {
        let reason: String
    }

    let bytes: [UInt8]
    /// The current value. An object is followed by its names and values, an array by its elements.
    private(set) var tokens: [Token] = []
    private let dialect: GatewayDialect
    private var position = 0

    private static let maxDepth = 10_000

    init(_ bytes: [UInt8], _ dialect: GatewayDialect) {
        self.bytes = bytes
        self.dialect = dialect
    }

    /// Replaces `tokens` with those of the next top-level value; false at the end of the body.
    mutating func scanValue() throws(Invalid) -> Bool {
        tokens = []
        skipSpace()
        guard position < bytes.count else { return false }
        var open: [(token: Int, closing: Unicode.Scalar)] = []
        repeat {
            if open.last?.closing == "}" { try scanName() }
            skipSpace()
            let start = position
            let closing: Unicode.Scalar? = take("{") ? "}" : take("[") ? "]" : nil
            if closing == nil { try scanScalar() }
            tokens.append(Token(range: start..<position, next: tokens.count + 1))
            if let closing {
                open.append((tokens.count - 1, closing))
                guard open.count <= Self.maxDepth else {
                    throw Invalid(reason: "nested too deeply")
                }
                skipSpace()
                if peek != UInt8(ascii: closing) { continue }
            }
            while let container = open.last {
                skipSpace()
                if take(",") { break }
                guard take(container.closing) else { throw unexpected }
                tokens[container.token].next = tokens.count
                open.removeLast()
            }
        } while !open.isEmpty
        return true
    }

    private mutating func scanName() throws(Invalid) {
        skipSpace()
        let start = position
        try scanString()
        tokens.append(Token(range: start..<position, next: tokens.count + 1))
        skipSpace()
        guard take(":") else { throw unexpected }
    }

    private mutating func scanScalar() throws(Invalid) {
        switch peek {
        case UInt8(ascii: "\""): try scanString()
        case UInt8(ascii: "t"): try scanLiteral("true")
        case UInt8(ascii: "f"): try scanLiteral("false")
        case UInt8(ascii: "n"): try scanLiteral("null")
        default:
            guard let number = GatewayNumber(prefixOf: bytes[position...]) else { throw unexpected }
            position += number.length
        }
    }

    private mutating func scanLiteral(_ word: String) throws(Invalid) {
        for character in word.unicodeScalars where !take(character) { throw unexpected }
    }

    private mutating func scanString() throws(Invalid) {
        guard take("\"") else { throw unexpected }
        let start = position
        var isPlain = true
        while !take("\"") {
            guard let byte = peek, byte >= 0x20 else { throw unexpected }
            let isEscape = byte == UInt8(ascii: "\\")
            if isEscape || byte >= 0x80 { isPlain = false }
            position += isEscape ? 2 : 1
        }
        if !isPlain, GatewayText.unescaped(bytes[start..<position - 1], dialect) == nil {
            throw Invalid(reason: "invalid escape or UTF-8 in the string at byte \(start - 1)")
        }
    }

    private var peek: UInt8? { position < bytes.count ? bytes[position] : nil }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard peek == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    private mutating func skipSpace() {
        while take(" ") || take("\n") || take("\t") || take("\r") {}
    }

    private var unexpected: Invalid {
        Invalid(reason: peek == nil ? "unexpected EOF" : "invalid JSON at byte \(position)")
    }
}
