/// A peer or client URL as etcd accepts it: `http` or `https` with host, port and no path, or
/// `unix` or `unixs`. Kept as text, since member ids are made of the text.
struct ClusterURL: Hashable, Sendable {
    let text: String

    /// `text` may have spaces around it, which etcd drops. The errors are etcd's.
    init(_ text: some StringProtocol) throws(ClusterConfigurationError) {
        let text = ClusterURL.trimmed(text)
        // An IPv6 zone is introduced by `%25`.
        guard text.replacing("%25", with: "").utf8.allSatisfy(ClusterURL.isPlain) else {
            throw ClusterConfigurationError("URL contains invalid characters: \(text)")
        }
        let badScheme = ClusterConfigurationError(
            "URL scheme must be http, https, unix, or unixs: \(text)"
        )
        guard let separator = ClusterURL.schemeEnd(of: text) else { throw badScheme }
        let rest = text[separator...].dropFirst(3)
        switch text[..<separator] {
        case "http", "https":
            let host = rest.prefix { $0 != "/" && $0 != "?" && $0 != "#" }
            guard ClusterURL.isHostAndPort(host) else {
                throw ClusterConfigurationError(
                    "URL address does not have the form \"host:port\": \(text)"
                )
            }
            guard rest.dropFirst(host.count).first != "/" else {
                throw ClusterConfigurationError("URL must not contain a path: \(text)")
            }
        case "unix", "unixs":
            break
        default:
            throw badScheme
        }
        self.text = text
    }

    /// The URLs in the order in which etcd keeps and joins them.
    static func sorted(_ texts: [String]) throws(ClusterConfigurationError) -> [String] {
        guard !texts.isEmpty else { throw ClusterConfigurationError("no valid URLs given") }
        var urls: [String] = []
        for text in texts { urls.append(try ClusterURL(text).text) }
        return urls.sortedByBytes()
    }

    /// Whether a byte is safe in a URL. Go's parser rejects some of the others, and a real etcd
    /// member that finds such a URL in the log exits, also on every restart.
    private static func isPlain(_ byte: UInt8) -> Bool {
        (0x21...0x7E).contains(byte) && !"\\^`{|}%\"<>".utf8.contains(byte)
    }

    private static func trimmed(_ text: some StringProtocol) -> String {
        var rest = Substring(text)
        while rest.first?.isWhitespace == true { rest.removeFirst() }
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }

    /// Where `://` begins.
    private static func schemeEnd(of text: String) -> String.Index? {
        guard let colon = text.firstIndex(of: ":"), text[colon...].hasPrefix("://") else {
            return nil
        }
        return colon
    }

    /// Whether `text` is `host:port`, with an IPv6 host in brackets. As in Go, the port must be all
    /// digits but may be empty or out of range. `URLComponents` accepts hosts that Go refuses,
    /// such as `[`.
    private static func isHostAndPort(_ text: Substring) -> Bool {
        guard let colon = text.lastIndex(of: ":") else { return false }
        let host = text[..<colon]
        guard text[colon...].dropFirst().utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
            return false
        }
        if host.hasPrefix("[") { return host.hasSuffix("]") }
        return !host.contains { $0 == ":" || $0 == "[" || $0 == "]" }
    }
}

extension [String] {
    /// Sorts bytewise, as Go does.
    func sortedByBytes() -> [String] {
        sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}
