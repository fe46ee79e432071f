/// Decodes the contents of JSON strings as Go does.
enum GatewayText {
    /// The UTF-8 that the text between a string's quotes stands for; nil if it is invalid. `v1`
    /// reads each byte that is not UTF-8, and each lone surrogate, as U+FFFD; `v2` refuses them.
    static func unescaped(_ text: ArraySlice<UInt8>, _ dialect: GatewayDialect)
        -> ArraySlice<UInt8>?
    {
        let backslash = UInt8(ascii: "\\")
        guard text.contains(where: { $0 == backslash || $0 >= 0x80 }) else { return text }
        var plain: [UInt8] = []
        plain.reserveCapacity(text.count)
        var rest = text
        while let byte = rest.popFirst() {
            var scalar: Unicode.Scalar?
            if byte >= 0x80 {
                scalar = multibyte(byte, &rest)
            } else if byte != backslash {
                plain.append(byte)
                continue
            } else if rest.first == UInt8(ascii: "u") {
                guard let unit = hexadecimal(rest.dropFirst()) else { return nil }
                rest.removeFirst(5)
                scalar = Unicode.Scalar(unit) ?? surrogatePair(unit, &rest)
            } else {
                scalar = rest.popFirst().flatMap { escapes[Unicode.Scalar($0)] }
                if scalar == nil { return nil }
            }
            guard scalar != nil || dialect == .v1 else { return nil }
            UTF8.encode(scalar ?? "\u{FFFD}") { plain.append($0) }
        }
        return plain[...]
    }

    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "\"": "\"", "\\": "\\", "/": "/", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r",
        "t": "\t",
    ]

    /// Takes the rest of a character only if it is valid.
    private static func multibyte(_ first: UInt8, _ rest: inout ArraySlice<UInt8>)
        -> Unicode.Scalar?
    {
        var bytes = ([first] + rest.prefix(3)).makeIterator()
        var decoder = UTF8()
        guard case .scalarValue(let scalar) = decoder.decode(&bytes) else { return nil }
        rest.removeFirst(UTF8.width(scalar) - 1)
        return scalar
    }

    /// Takes the second escape only if it completes the pair.
    private static func surrogatePair(_ lead: UInt16, _ rest: inout ArraySlice<UInt8>)
        -> Unicode.Scalar?
    {
        guard UTF16.isLeadSurrogate(lead), rest.starts(with: "\\u".utf8),
            let trail = hexadecimal(rest.dropFirst(2)), UTF16.isTrailSurrogate(trail)
        else { return nil }
        rest.removeFirst(6)
        return String(decoding: [lead, trail], as: UTF16.self).unicodeScalars.first
    }

    private static func hexadecimal(_ text: ArraySlice<UInt8>) -> UInt16? {
        // Swift would accept a sign.
        guard text.count >= 4, text[text.startIndex] >= UInt8(ascii: "0") else { return nil }
        return UInt16(String(decoding: text.prefix(4), as: UTF8.self), radix: 16)
    }

    /// Nil if the text is not Base64. Line breaks are skipped. `v1` requires the standard alphabet
    /// and padding. `v2` also accepts the URL alphabet, and expects padding exactly if the length,
    /// including line breaks, is a multiple of four.
    static func base64(_ text: ArraySlice<UInt8>, _ dialect: GatewayDialect) -> [UInt8]? {
        let isURL = dialect == .v2 && text.contains { $0 == 0x2D || $0 == 0x5F }
        let values = isURL ? urlValues : standardValues
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 4 * 3 + 2)
        var (digits, padding) = (0, 0)
        var bits: UInt32 = 0
        for character in text {
            let value = values[Int(character)]
            if value < 64, padding == 0 {
                bits = bits << 6 | UInt32(value)
                digits += 1
                // Each digit but the first of a group completes a byte.
                if digits & 3 != 1 {
                    bytes.append(UInt8(truncatingIfNeeded: bits &>> UInt32((-digits & 3) * 2)))
                }
            } else if character == UInt8(ascii: "=") {
                padding += 1
            } else if character != UInt8(ascii: "\n"), character != UInt8(ascii: "\r") {
                return nil
            }
        }
        let isPadded = dialect == .v1 || text.count % 4 == 0
        return digits & 3 != 1 && padding == (isPadded ? -digits & 3 : 0) ? bytes : nil
    }

    private static let standardValues = digitValues(endingIn: "+/")
    private static let urlValues = digitValues(endingIn: "-_")

    private static func digitValues(endingIn last: String) -> [UInt8] {
        let alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789" + last
        var values = [UInt8](repeating: .max, count: 256)
        for (value, digit) in alphabet.utf8.enumerated() { values[Int(digit)] = UInt8(value) }
        return values
    }
}
