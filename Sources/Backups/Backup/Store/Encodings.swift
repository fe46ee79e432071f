import Glibc
import Hex

/// As AWS signs it: all but letters, digits and `-._~` (RFC 3986, 2.3).
func percentEncoded(_ text: String, keeping others: String = "") -> String {
    let kept = Set(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~\(others)".utf8
    )
    return text.utf8.map { byte in
        kept.contains(byte)
            ? String(decoding: [byte], as: UTF8.self) : "%\(hexadecimal([byte]).uppercased())"
    }.joined()
}

/// Blocks this thread for so long, or until a signal comes.
package func sleep(for duration: Duration) {
    let (seconds, attoseconds) = duration.components
    var time = timespec(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
    unsafe nanosleep(&time, nil)
}

/// As the text of an element.
func escapedForXML(_ text: String) -> String {
    var escaped = ""
    for character in text {
        switch character {
        case "&": escaped += "&amp;"
        case "<": escaped += "&lt;"
        case ">": escaped += "&gt;"
        default: escaped.append(character)
        }
    }
    return escaped
}

/// The text without leading and trailing whitespace.
package func trimmed(_ text: some StringProtocol) -> String {
    var result = String(text.drop { $0.isWhitespace })
    while result.last?.isWhitespace == true { result.removeLast() }
    return result
}

/// The text of a file without its byte order mark. Windows PowerShell writes UTF-16.
package func decodedText(_ bytes: [UInt8]) -> String {
    let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
    guard isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) else {
        let markSize = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
        return String(decoding: bytes.dropFirst(markSize), as: UTF8.self)
    }
    var units: [UInt16] = []
    for index in stride(from: 2, to: bytes.count - 1, by: 2) {
        let unit = (UInt16(bytes[index]) << 8) | UInt16(bytes[index + 1])
        units.append(isLittleEndian ? unit.byteSwapped : unit)
    }
    return String(decoding: units, as: UTF16.self)
}

/// A base URL in the form that a path can be appended to.
package func withoutTrailingSlashes(_ url: String) -> String {
    var result = url
    while result.hasSuffix("/") { result.removeLast() }
    return result
}
