import Glibc
import PlainText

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

/// A base URL in the form that a path can be appended to.
package func withoutTrailingSlashes(_ url: String) -> String {
    var result = url
    while result.hasSuffix("/") { result.removeLast() }
    return result
}
