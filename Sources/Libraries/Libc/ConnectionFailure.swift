/// Why no connection was made. Stores, agents, peers and clients of etcd all use these kinds.
package enum ConnectionFailure: Hashable, Sendable {
    case noSuchName
    case refused
    case timedOut
    case unknownCA
    case wrongName
    case expired
    /// The client speaks TLS, and the server does not.
    case wrongScheme

    /// Classifies a failed TLS handshake by OpenSSL's or libcurl's words, which have no codes that
    /// are stable across their releases. Nil for any other cause.
    package init?(handshake reason: String) {
        let causes: KeyValuePairs<String, ConnectionFailure> = [
            "wrong version number": .wrongScheme,
            "packet length too long": .wrongScheme,
            "certificate has expired": .expired,
            "certificate is not yet valid": .expired,
            "subject name": .wrongName,
            "signed certificate": .unknownCA,
            "issuer certificate": .unknownCA,
        ]
        guard let found = causes.first(where: { reason.contains($0.key) }) else { return nil }
        self = found.value
    }

    /// The next step, where it does not depend on what is called.
    package var advice: String? {
        switch self {
        case .noSuchName: "check the host's name, and DNS"
        case .refused: "check the port, and that the server runs"
        case .wrongName:
            "use a host name that the server's certificate covers, or give it a new certificate"
        case .expired: "renew the server's certificate, or correct this clock"
        case .wrongScheme: "the server does not speak TLS, so use http://"
        case .timedOut, .unknownCA: nil
        }
    }
}
