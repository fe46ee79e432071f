/// The typed value of a scalar.
package enum ScalarValue: Hashable, Sendable {
    case null
    case boolean(Bool)
    case integer(Int64)
    /// The source text of a number that is not a 64-bit integer.
    case float(String)
    case string(String)
}

/// Resolves the type of a plain scalar from its text.
///
/// Follows YAML 1.2's core schema, plus YAML 1.1's booleans `yes no on off`, so that a file means
/// the same as it does to kubectl. Numbers on which the versions disagree (`010` is ten in 1.2 and
/// eight in 1.1; `1_000` is a string in 1.2) stay strings, which a numeric field then rejects with
/// the position and value.
///
/// - null: `~ null Null NULL`, or empty
/// - boolean: `true false yes no on off`, also capitalised or in upper case
/// - integer: `12 -7 +3 0x1F 0o17`
/// - float: `1.5 -1e9 .5 .inf -.INF .nan`
/// - string: everything else, and anything quoted
package struct CoreSchema {
    package static func resolve(_ scalar: Node.Scalar, tag: Tag? = nil) -> ScalarValue {
        switch tag {
        case .string: return .string(scalar.text)
        case nil where scalar.style != .plain: return .string(scalar.text)
        default: return resolve(plain: scalar.text)
        }
    }

    /// Whether the value matches its tag. `!!float 5` is accepted as the number 5, which has no
    /// other form in JSON, and is written without a tag.
    static func agrees(_ scalar: Node.Scalar, with tag: Tag) -> Bool {
        switch (tag, resolve(scalar, tag: tag)) {
        case (.string, .string), (.null, .null), (.boolean, .boolean), (.integer, .integer),
            (.float, .float), (.float, .integer):
            true
        default: false
        }
    }

    static func resolve(plain text: String) -> ScalarValue {
        switch text {
        case "", "~", "null", "Null", "NULL": return .null
        case "true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON": return .boolean(true)
        case "false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF":
            return .boolean(false)
        default: break
        }
        let bytes = Array(text.utf8)
        guard bytes.count <= 400 else { return .string(text) }
        if isDecimal(bytes) { return Int64(text).map { .integer($0) } ?? .float(text) }
        if let value = prefixedInteger(text) { return value }
        return isFloat(bytes) ? .float(text) : .string(text)
    }

    private static func prefixedInteger(_ text: String) -> ScalarValue? {
        let radix =
            if text.hasPrefix("0x") { 16 } else if text.hasPrefix("0o") { 8 } else { 0 }
        let digits = text.dropFirst(2)
        guard radix != 0, let first = digits.first, first != "-", first != "+" else { return nil }
        return Int64(digits, radix: radix).map { .integer($0) }
    }

    private static func isDecimal(_ bytes: [UInt8]) -> Bool {
        let digits = withoutSign(bytes)
        return !digits.isEmpty && digits.allSatisfy(isDigit)
            && (digits.count == 1 || digits.first != 0x30)
    }

    /// `[-+]? ( .digits | digits [. digits?] ) ( [eE] [-+]? digits )?`, infinity or NaN. As for
    /// integers, leading zeros make it a string.
    private static func isFloat(_ bytes: [UInt8]) -> Bool {
        let unsigned = withoutSign(bytes)
        switch String(decoding: unsigned, as: UTF8.self) {
        case ".inf", ".Inf", ".INF": return true
        case ".nan", ".NaN", ".NAN": return unsigned.count == bytes.count
        default: break
        }
        var rest = unsigned[...]
        let whole = rest.prefix(while: isDigit)
        rest = rest.dropFirst(whole.count)
        var fraction = rest.prefix(0)
        if rest.first == UInt8(ascii: ".") {
            fraction = rest.dropFirst().prefix(while: isDigit)
            rest = rest.dropFirst(1 + fraction.count)
        }
        guard !whole.isEmpty || !fraction.isEmpty else { return false }
        guard whole.count <= 1 || whole.first != 0x30 else { return false }
        guard let mark = rest.first else { return true }
        guard mark == UInt8(ascii: "e") || mark == UInt8(ascii: "E") else { return false }
        let exponent = withoutSign(Array(rest.dropFirst()))
        return !exponent.isEmpty && exponent.allSatisfy(isDigit)
    }

    private static func withoutSign(_ bytes: [UInt8]) -> [UInt8] {
        bytes.first == UInt8(ascii: "-") || bytes.first == UInt8(ascii: "+")
            ? Array(bytes.dropFirst()) : bytes
    }

    private static func isDigit(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
    }
}

extension CoreSchema {
    /// The style in which both YAML 1.1 and 1.2 parsers read `text` back as the same string.
    package static func style(forText text: String) -> Node.Scalar.Style {
        // These characters must be escaped for terminals, which requires double quotes.
        let needsEscape = text.unicodeScalars.contains {
            $0.properties.isBidiControl || ($0.value > 0x7F && Character($0).isNewline)
        }
        if needsEscape { return .doubleQuoted }
        if text.contains("\n") { return .literal }
        if case .string = resolve(plain: text), !looksSpecial(text) { return .plain }
        return .doubleQuoted
    }

    /// Whether other parsers would read this string as a number, boolean, timestamp or merge key.
    private static func looksSpecial(_ text: String) -> Bool {
        if ["y", "Y", "n", "N", "<<", "="].contains(text) { return true }
        let bytes = withoutSign(Array(text.utf8))
        guard let first = bytes.first, isDigit(first) || first == UInt8(ascii: ".") else {
            return false
        }
        // Digits with separators: 010, 1_000, 12:30:00, 0b11, 2026-11-22T10:15:00Z. An IP address
        // has more than one dot and stays plain.
        let separators = Array("_:-+.xobeEtTzZ ".utf8)
        guard bytes.allSatisfy({ isDigit($0) || separators.contains($0) || isHex($0) }) else {
            return false
        }
        return bytes.count { $0 == UInt8(ascii: ".") } < 2
    }

    private static func isHex(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(byte)
            || (UInt8(ascii: "A")...UInt8(ascii: "F")).contains(byte)
    }
}
