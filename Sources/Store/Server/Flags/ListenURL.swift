/// A URL that a member listens on, advertises or dials, checked as etcd checks it.
package struct ListenURL: Hashable, Sendable, CustomStringConvertible {
    package enum Address: Hashable, Sendable {
        /// The host has no brackets around an IPv6 address.
        case tcp(host: String, port: Int)
        /// Everything after `://`, so `unix://a:1` is the file `a:1` in the working directory.
        case unix(path: String)
    }

    package let address: Address
    /// The scheme is `https` or `unixs`.
    package let usesTLS: Bool
    /// The URL as the user wrote it; it is published and compared verbatim.
    package let description: String

    var isUnix: Bool {
        if case .unix = address { true } else { false }
    }

    /// The value of the `Host` header.
    var authority: String {
        switch address {
        case .tcp(let host, let port): host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        case .unix(let path): path
        }
    }

    /// The name that the server's certificate must have.
    var host: String {
        switch address {
        case .tcp(let host, _): host
        case .unix(let path): Self.split(path)?.host ?? "localhost"
        }
    }

    /// Whether peers can dial it. etcd ignores a path there, and a URL that a peer reports must
    /// not lead to sockets outside the working directory.
    var isHostAndPort: Bool {
        !authority.contains("/") && Self.split(authority) != nil
    }

    /// Parses one URL, with etcd's error messages.
    package init(_ text: String, flag: String) throws(Fatal) {
        func wrong(_ why: String) -> Fatal {
            Fatal(.configuration, "--\(flag): \(why)", remedy: "use the form http://host:port")
        }
        let parts = text.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, ["http", "https", "unix", "unixs"].contains(parts[0]) else {
            throw wrong("URL scheme must be http, https, unix, or unixs: \(text)")
        }
        description = text
        usesTLS = parts[0].hasSuffix("s")
        let rest = parts[1]
        if parts[0].hasPrefix("unix") {
            guard (1...Self.maxPathBytes).contains(rest.utf8.count) else {
                throw Fatal(
                    .configuration,
                    "--\(flag): socket path must have 1 to \(Self.maxPathBytes) bytes: \(text)",
                    remedy: "use the form unix://name:port or unix:///path"
                )
            }
            address = .unix(path: String(rest))
            return
        }
        let authority = rest.prefix { !"/?#".contains($0) }
        guard let (host, port) = Self.split(authority) else {
            throw wrong("URL address does not have the form \"host:port\": \(text)")
        }
        guard authority.endIndex == rest.endIndex else {
            throw wrong("URL must not contain a path: \(text)")
        }
        address = .tcp(host: host, port: port)
    }

    /// NIO's limit for `sun_path`.
    private static let maxPathBytes = 103

    /// Reads a comma-separated list; etcd refuses an empty one.
    package static func list(_ text: String, flag: String) throws(Fatal) -> [ListenURL] {
        var urls: [ListenURL] = []
        for part in FlagValue.list(text) { urls.append(try ListenURL(part, flag: flag)) }
        guard !urls.isEmpty else {
            throw Fatal(
                .configuration,
                "--\(flag): no valid URLs given",
                remedy: "use the form http://host:port"
            )
        }
        return urls
    }

    /// Go's `net.SplitHostPort`, with a numeric port.
    package static func split(_ authority: some StringProtocol) -> (host: String, port: Int)? {
        guard let colon = authority.lastIndex(of: ":"),
            let port = UInt16(authority[authority.index(after: colon)...])
        else { return nil }
        var host = authority[..<colon]
        if host.first == "[" {
            guard host.last == "]" else { return nil }
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            return nil
        }
        return (String(host), Int(port))
    }
}
