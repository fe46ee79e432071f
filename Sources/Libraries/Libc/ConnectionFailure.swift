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
    /// The server ended a plaintext connection at once, as one does that speaks only TLS. One that
    /// is exiting may do that too.
    case closedPlaintext

    /// Classifies a failed TLS handshake by libcurl's words, since it has one code for most causes.
    /// Nil for any other cause.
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

    /// Recognizes the body with which Go's servers and nginx reject plaintext on a TLS port.
    package init?(badRequest body: String) {
        let marks = ["HTTP request to an HTTPS server", "HTTP request was sent to HTTPS port"]
        guard marks.contains(where: { body.contains($0) }) else { return nil }
        self = .closedPlaintext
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
        case .closedPlaintext: "if the server speaks TLS, use https://"
        case .timedOut: "check that the server runs, and that no firewall or NetworkPolicy hides it"
        case .unknownCA: nil
        }
    }
}
