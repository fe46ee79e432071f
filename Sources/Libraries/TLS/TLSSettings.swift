package enum PEMSource: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    case file(String)
    case text(String)

    /// Omits the text, which may contain a key.
    package var description: String {
        switch self {
        case .file(let path): "file \(path)"
        case .text: "text"
        }
    }

    package var customMirror: Mirror { Mirror(self, children: ["source": description]) }

    var path: String? {
        if case .file(let path) = self { path } else { nil }
    }
}

package enum TLSVersion: Hashable, Sendable, Comparable {
    case tls12
    case tls13
}

/// The identity of one side of a connection, and what it accepts from the other.
package struct TLSSettings: Hashable, Sendable {
    /// Called for each new connection, because certificates change. With nil, a client trusts the
    /// system's roots and presents no certificate.
    package typealias Source = @Sendable () throws -> TLSSettings?

    /// The leaf, followed by its intermediates. A server needs one.
    package var certificate: PEMSource?
    /// May be the same source as `certificate`.
    package var key: PEMSource?
    /// Roots or intermediates; nil means the system's roots. A server that has them verifies a
    /// client's certificate even if it does not require one.
    package var trustedCAs: PEMSource?
    /// The path of a revocation list, in DER or PEM. Only its serial numbers are used.
    package var revocationList: String?
    /// For a server.
    package var requiresClientCertificate = false
    /// Unless empty, the other side's certificate must have one of these common names.
    package var allowedCommonNames: [String] = []
    /// Unless empty, the other side's certificate must be valid for one of these hosts.
    package var allowedHostnames: [String] = []
    /// For a server: if a client's certificate lists hosts, the client must connect from one.
    package var checksClientAddress = false
    /// For a client: accept any issuer, validity and host, as auto-TLS requires.
    package var skipsVerification = false
    package var minimumVersion = TLSVersion.tls12
    package var maximumVersion: TLSVersion?
    /// IANA names; empty means ECDHE with AES-GCM or ChaCha20. As in Go, they limit only TLS 1.2.
    package var cipherSuites: [String] = []
    /// For ALPN, in order of preference.
    package var applicationProtocols: [String] = []

    package init() {}

    var paths: [String] {
        let all: [String?] = [certificate?.path, key?.path, trustedCAs?.path, revocationList]
        return all.compactMap { $0 }
    }
}
