/// The request line and headers of an HTTP/1 request.
struct RequestHead {
    let method: String
    let path: String
    /// Names and values are in lower case. Repeated headers are joined with commas.
    let headers: [String: String]
    let keepsAlive: Bool

    /// Nil if the text is malformed.
    init?(_ text: String) {
        let lines: [Substring] = text.split(whereSeparator: \.isNewline)
        guard let first = lines.first else { return nil }
        let words: [Substring] = first.split(separator: " ")
        guard words.count == 3, words[2].hasPrefix("HTTP/1.") else { return nil }
        var headers: [String: String] = [:]
        for line in lines.dropFirst() {
            guard let colon = line.firstIndex(of: ":") else { return nil }
            let name: String = line[..<colon].lowercased()
            var rest: Substring = line[colon...].dropFirst().drop(while: \.isWhitespace)
            while rest.last?.isWhitespace == true { rest.removeLast() }
            let value: String = rest.lowercased()
            let previous: String? = headers[name]
            headers[name] = previous.map { "\($0),\(value)" } ?? value
        }
        method = String(words[0])
        path = String(words[1])
        self.headers = headers
        keepsAlive = words[2] == "HTTP/1.1" && headers["connection"] != "close"
    }
}
