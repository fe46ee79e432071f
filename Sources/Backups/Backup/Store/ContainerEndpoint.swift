import FoundationEssentials

/// The URL at which ECS or EKS serves a container's credentials.
package struct ContainerEndpoint {
    package let url: String

    private static let ecsHost = "169.254.170.2"
    private static let localHosts = [
        ecsHost, "169.254.170.23", "[fd00:ec2::23]", "localhost", "[::1]",
    ]

    /// Returns nil if the environment names no endpoint.
    ///
    /// - Throws: `.misconfigured` if the token and the keys would cross a network unencrypted.
    package static func find(
        variable: (String) -> String?
    ) throws(StoreError) -> ContainerEndpoint? {
        if let path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
            let slash = path.hasPrefix("/") ? "" : "/"
            return ContainerEndpoint(url: "http://\(ecsHost)\(slash)\(path)")
        }
        guard let url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") else { return nil }
        guard let parts = URLComponents(string: url), let scheme = parts.scheme?.lowercased(),
            scheme == "https" || (scheme == "http" && isLocal(parts))
        else {
            throw StoreError(
                .misconfigured,
                "AWS_CONTAINER_CREDENTIALS_FULL_URI is not a permitted credentials endpoint",
                remedy: "use https, a loopback address, or the address of the ECS or EKS agent"
            )
        }
        return ContainerEndpoint(url: url)
    }

    private static func isLocal(_ url: URLComponents) -> Bool {
        // With a user, parsers can disagree about where the host starts.
        guard url.user == nil, let host = url.encodedHost else { return false }
        if localHosts.contains(host.lowercased()) { return true }
        let octets = host.split(separator: ".", omittingEmptySubsequences: false)
        return octets.count == 4 && octets[0] == "127" && octets.allSatisfy { UInt8($0) != nil }
    }
}
