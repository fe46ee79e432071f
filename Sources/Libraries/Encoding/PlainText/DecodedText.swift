import Essentials

/// The text without leading and trailing whitespace.
package func trimmed(_ text: some StringProtocol) -> String {
    var result = String(text.drop { $0.isWhitespace })
    while result.last?.isWhitespace == true { result.removeLast() }
    return result
}

/// The text of a file in UTF-8, or in UTF-16 with a byte order mark, as Windows PowerShell writes
/// it. Foundation reads and drops the mark. Only UTF-16's marks start with 0xFE or 0xFF.
package func decodedText(_ bytes: [UInt8]) throws(TextEncodingError) -> String {
    guard let text = String(bytes: bytes, encoding: (bytes.first ?? 0) < 0xFE ? .utf8 : .utf16)
    else { throw TextEncodingError(in: bytes) }
    return text
}

/// The first byte that is not UTF-8. It quotes nothing, because the file may hold a secret.
package struct TextEncodingError: Error, Hashable, Sendable, CustomStringConvertible {
    package static let remedy = "save the file as text in UTF-8"

    package let line: Int
    package let column: Int

    package var description: String { "line \(line) is not UTF-8 text" }

    fileprivate init(in bytes: [UInt8]) {
        let repaired = String(decoding: bytes, as: UTF8.self).utf8
        let valid = bytes.prefix(zip(bytes, repaired).prefix { $0 == $1 }.count)
        let lines = String(decoding: valid, as: UTF8.self)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        line = lines.count
        column = 1 + (lines.last?.unicodeScalars.count ?? 0)
    }
}
