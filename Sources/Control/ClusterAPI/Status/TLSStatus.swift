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
        .text("mode", "Source of the certificates: Auto or Provided."),
        .time("expiresAt", "Earliest expiry among the certificates in use."),
        .text("rotation", "CA rotation in progress, if any."),
    ]
}
