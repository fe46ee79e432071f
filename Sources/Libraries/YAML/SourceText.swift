import Encoding

/// The text of a YAML or JSON file.
package enum SourceText {
    /// For messages and searches, which must work on a file in any encoding.
    package static func readable(_ bytes: [UInt8]) -> String {
        (try? decodedText(bytes)) ?? String(decoding: bytes, as: UTF8.self)
    }

    /// The text as UTF-8 without a byte order mark.
    static func utf8(_ bytes: [UInt8]) throws(YAMLError) -> [UInt8] {
        do throws(TextEncodingError) {
            return Array(try decodedText(bytes).utf8)
        } catch {
            throw YAMLError(
                "found a character in another encoding than UTF-8; \(TextEncodingError.remedy)",
                at: Mark(line: error.line, column: error.column)
            )
        }
    }

    /// The text for libyaml, which reads neither JSON's surrogate pairs nor a series of objects. A
    /// single object keeps its length, so that it can be edited by offset; several objects become
    /// separate documents.
    static func yaml(_ utf8: [UInt8]) -> [UInt8] { translated(json: utf8) ?? utf8 }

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
