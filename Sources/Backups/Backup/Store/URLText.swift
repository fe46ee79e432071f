import Encoding
import HTTPClient

/// Percent-encodes everything but letters, digits and `-._~` (RFC 3986, 2.3), as AWS signatures
/// require.
func percentEncoded(_ text: String, keeping others: String = "") -> String {
    let kept = Set(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~\(others)".utf8
    )
    return text.utf8.map { byte in
        kept.contains(byte)
            ? String(decoding: [byte], as: UTF8.self) : "%\(hexadecimal([byte]).uppercased())"
    }.joined()
}

/// Headers, query parameters or the fields of a form.
typealias Fields = [(name: String, value: String)]

/// The fields sorted by name, after a `?`; empty if there are none.
func queryString(_ query: Fields) -> String {
    query.isEmpty ? "" : "?" + formEncoded(query.sorted { $0.name < $1.name })
}

private func formEncoded(_ fields: Fields) -> String {
    fields.map { "\(percentEncoded($0.name))=\(percentEncoded($0.value))" }.joined(separator: "&")
}

extension HTTPRequest {
    init(posting form: Fields, to url: String) {
        self.init(
            .post,
            url,
            headers: [("Content-Type", "application/x-www-form-urlencoded")],
            body: HTTPBody(Array(formEncoded(form).utf8))
        )
    }
}

package func withoutTrailingSlashes(_ url: String) -> String {
    var result = url
    while result.hasSuffix("/") { result.removeLast() }
    return result
}
