import Essentials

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
        let full = text.contains("://") ? text : "http://\(text)"
        let malformed = Malformed(reason: "use the form http://host:port or http://[::1]:port")
        guard let url = URLComponents(string: full), let name = url.host, url.user == nil,
            url.path.count <= 1, url.query == nil, url.fragment == nil
        else { throw malformed }
        host = name.hasPrefix("[") && name.hasSuffix("]") ? "\(name.dropFirst().dropLast())" : name
        guard !host.isEmpty, !host.contains("[") else { throw malformed }
        let scheme = url.scheme?.lowercased() ?? ""
        guard scheme == "http" || scheme == "https" else {
            throw Malformed(reason: "unsupported scheme \(scheme); use http or https")
        }
        // `url.port` is also nil for an empty port, and for one that overflows.
        port = url.port ?? (full.hasSuffix("//\(name)\(url.path)") ? 2379 : 0)
        guard (1...65535).contains(port) else { throw Malformed(reason: "invalid port") }
        usesTLS = scheme == "https"
    }
}
