/// The state of a cluster's certificates.
package struct TLSStatus: Hashable, Sendable, Codable {
    /// The source of the certificates in use, which outlasts the spec's while TLS is turned off.
    package var mode: ClusterSpec.TLS.Mode
    /// The earliest expiry among the certificates in use.
    package var expiresAt: Timestamp?
    /// The CA rotation in progress, as a sentence.
    package var rotation: String?

    package init(mode: ClusterSpec.TLS.Mode, expiresAt: Timestamp?, rotation: String?) {
        self.mode = mode
        self.expiresAt = expiresAt
        self.rotation = rotation
    }

    static let fields: [StatusField] = [
        StatusField("status.tls", .object, "State of the certificates, while any are in use."),
        StatusField("status.tls.mode", .text, "Source of the certificates: Auto or Provided."),
        StatusField(
            "status.tls.expiresAt",
            .time,
            "Earliest expiry among the certificates in use."
        ),
        StatusField("status.tls.rotation", .text, "CA rotation in progress, if any."),
    ]
}
