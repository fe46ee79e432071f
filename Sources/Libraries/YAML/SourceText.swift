/// Translates files that kubectl reads and libyaml does not: those with a byte order mark, in
/// UTF-16, or in JSON that is not also YAML.
package enum SourceText {
    static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// The text as UTF-8 without a byte order mark.
    package static func utf8(_ bytes: [UInt8]) -> [UInt8] {
        if bytes.starts(with: byteOrderMark) { return Array(bytes.dropFirst(3)) }
        let isBigEndian = bytes.starts(with: [0xFE, 0xFF])
        guard isBigEndian || bytes.starts(with: [0xFF, 0xFE]), bytes.count.isMultiple(of: 2)
        else { return bytes }
        let units = stride(from: 2, to: bytes.count, by: 2).map { index -> UInt16 in
            let unit = UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1])
            return isBigEndian ? unit : unit.byteSwapped
        }
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }

    /// The text for libyaml. A single JSON object keeps its length, so that it can be edited by
    /// offset; several objects in a row become separate documents.
    static func yaml(_ bytes: [UInt8]) -> [UInt8] {
        let text = utf8(bytes)
        return translated(json: text) ?? text
    }

    /// Nil unless the text looks like a series of JSON objects.
    private static func translated(json text: [UInt8]) -> [UInt8]? {
        let space = Array(" \t\r\n".utf8)
        let unquoted = Array("{}[],:+-.0123456789E truefalsn".utf8)
        var output: [UInt8] = []
        var depth = 0
        var hasObject = false
        var index = 0
        while index < text.count {
            let byte = text[index]
            if depth == 0, !space.contains(byte) {
                guard byte == UInt8(ascii: "{") else { return nil }
                if hasObject, output.last != UInt8(ascii: "\n") { output += "\n".utf8 }
                if hasObject { output += "--- ".utf8 }
                hasObject = true
            }
            if byte == UInt8(ascii: "\"") {
                guard let literal = string(in: text, at: index) else { return nil }
                output += literal
                index += literal.count
                continue
            }
            guard space.contains(byte) || unquoted.contains(byte) else { return nil }
            if byte == UInt8(ascii: "{") { depth += 1 }
            if byte == UInt8(ascii: "}") { depth -= 1 }
            output.append(byte)
            index += 1
        }
        return output
    }

    /// The string literal that opens at `start`, with each escaped surrogate pair written as one
    /// `\U` escape. Leading spaces pad it to its original length. Nil if it is not closed.
    private static func string(in text: [UInt8], at start: Int) -> [UInt8]? {
        var literal = [text[start]]
        var index = start + 1
        while index < text.count {
            if let high = escapedUnit(in: text, at: index), UTF16.isLeadSurrogate(high),
                let low = escapedUnit(in: text, at: index + 6), UTF16.isTrailSurrogate(low)
            {
                let offset: Int = Int(high & 0x3FF) << 10 | Int(low & 0x3FF)
                let digits = String(0x1_0001_0000 + offset, radix: 16).dropFirst()
                literal += "\\U\(digits)".utf8
                index += 12
                continue
            }
            let byte = text[index]
            let length = byte == UInt8(ascii: "\\") ? 2 : 1
            literal += text[index...].prefix(length)
            index += length
            if byte == UInt8(ascii: "\"") {
                let padding = index - start - literal.count
                return [UInt8](repeating: UInt8(ascii: " "), count: padding) + literal
            }
        }
        return nil
    }

    /// The value of a `\u` escape at `index`.
    private static func escapedUnit(in text: [UInt8], at index: Int) -> UInt16? {
        guard index + 6 <= text.count, text[index] == UInt8(ascii: "\\"),
            text[index + 1] == UInt8(ascii: "u")
        else { return nil }
        let digits = text[(index + 2)..<(index + 6)]
        return UInt16(String(decoding: digits, as: UTF8.self), radix: 16)
    }
}
