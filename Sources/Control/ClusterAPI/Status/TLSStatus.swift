package struct TLSStatus: Hashable, Sendable, Codable {
    /// The source of the certificates in use. It lags the spec while TLS is being turned off.
    package var mode: ClusterSpec.TLS.Mode
    /// The earliest expiry among the certificates in use.
    package var expiresAt: Timestamp?
    /// The CA rotation in progress, as a sentence.
    package var rotation: String?
    /// The clients that must load a new certificate; nil if none is known.
    package var clients: [OutdatedClient]?
    /// The deadline for clients that the operator cannot name, or will not wait for.
    package var restartClientsBy: Timestamp?

    package init(mode: ClusterSpec.TLS.Mode, expiresAt: Timestamp?, rotation: String?) {
        self.mode = mode
        self.expiresAt = expiresAt
        self.rotation = rotation
    }

    static let fields: [StatusField] = [
        .text("mode", "Source of the certificates: Auto or Provided."),
        .time("expiresAt", "Earliest expiry among the certificates in use."),
        .text("rotation", "CA rotation in progress, if any."),
        .list(
            "clients",
            key: "name",
            OutdatedClient.fields,
            "Clients that must load a new certificate, up to 50. Only the embedded engine reports "
                + "them."
        ),
        .time(
            "restartClientsBy",
            "When clients that still use old files will be cut off; status.warnings says which."
        ),
    ]
}

/// The clients that share a certificate name, and whose certificate will stop working.
package struct OutdatedClient: Hashable, Sendable, Codable {
    package enum Reason: String, CaseIterable, Hashable, Sendable, Codable {
        case oldCA = "OldCA"
        case expiring = "Expiring"
    }

    package var name: String
    package var addresses: [String]
    package var reason: Reason
    package var notAfter: Timestamp
    package var connected: Bool

    package init(
        name: String,
        addresses: [String],
        reason: Reason,
        notAfter: Timestamp,
        connected: Bool
    ) {
        self.name = name
        self.addresses = addresses
        self.reason = reason
        self.notAfter = notAfter
        self.connected = connected
    }

    static let fields: [StatusField] = [
        .text("name", isRequired: true, "Common name of the certificate, or (unnamed)."),
        .texts("addresses", "IP addresses that presented it, up to 10."),
        .choice(
            "reason",
            Reason.allCases.map(\.rawValue),
            "OldCA if a rotation is about to drop its CA, or Expiring."
        ),
        .time("notAfter", "When the certificate expires."),
        .boolean("connected", "False for a client that has left, and may come back."),
    ]
}
