/// An etcd client endpoint, such as `http://127.0.0.1:2379` or `[::1]:2379`.
package struct EtcdEndpoint: Sendable, Hashable {
    package let host: String
    package let port: Int
    /// The scheme is `https`.
    package let usesTLS: Bool

    package struct Malformed: Error, Sendable, Hashable {
        package let reason: String
    }

    /// Reads a URL with scheme `http` or `https`, or a host and port, which implies `http`. The
    /// default port is 2379.
    package init(_ text: String) throws(Malformed) {
        var rest = text[...]
        if let scheme = text.firstRange(of: "://") {
            let name = text[..<scheme.lowerBound]
            guard ["http", "https"].contains(name.lowercased()) else {
                throw Malformed(reason: "unsupported scheme \(name); use http or https")
            }
            rest = text[scheme.upperBound...]
        }
        usesTLS = text.lowercased().hasPrefix("https://")
        if rest.hasSuffix("/") { rest = rest.dropLast() }
        var port = "2379"
        if rest.hasPrefix("[") {
            guard let end = rest.firstIndex(of: "]") else {
                throw Malformed(reason: "missing ']' in address")
            }
            host = String(rest[rest.index(after: rest.startIndex)..<end])
            let after = rest[rest.index(after: end)...]
            if after.hasPrefix(":") { port = String(after.dropFirst()) }
        } else if let colon = rest.lastIndex(of: ":") {
            host = String(rest[..<colon])
            port = String(rest[rest.index(after: colon)...])
        } else {
            host = String(rest)
        }
        guard !host.isEmpty, !host.contains("/") else {
            throw Malformed(reason: "missing or invalid host")
        }
        guard let number = Int(port), (1...65535).contains(number) else {
            throw Malformed(reason: "invalid port \(port)")
        }
        self.port = number
    }
}
