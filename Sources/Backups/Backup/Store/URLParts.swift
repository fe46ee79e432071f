/// The components of a URL, still percent-encoded. Absent components are empty.
struct URLParts {
    let scheme: String
    /// The host and the port.
    let authority: String
    let path: String
    let query: String

    init(_ url: String) {
        let scheme = url.prefix { $0 != ":" }
        let rest = url.dropFirst(scheme.count + "://".count)
        let location = rest.prefix { $0 != "?" }
        let authority = location.prefix { $0 != "/" }
        self.scheme = scheme.lowercased()
        self.authority = String(authority)
        path = String(location.dropFirst(authority.count))
        query = String(rest.dropFirst(location.count + 1))
    }

    /// The authority without its port. An IPv6 address keeps its brackets.
    var host: String {
        guard let colon = authority.lastIndex(of: ":"),
            authority[colon...].dropFirst().allSatisfy({ $0.isNumber })
        else { return authority }
        return String(authority[..<colon])
    }

    /// The value of the `Host` header, which omits the scheme's default port.
    var hostHeader: String {
        authority.hasSuffix(scheme == "https" ? ":443" : ":80") ? host : authority
    }
}
