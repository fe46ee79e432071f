/// Copies a snapshot from one agent to another, without passing through the operator.
///
/// The operator creates a CA for each transfer, so the receiver's certificate opens nothing but the
/// one file. As for `MemberCommand`, nothing is renamed or removed.
package enum TransferCommand: Sendable, Codable {
    /// Serves the file that `readSnapshot` would read to clients of this CA, replacing any earlier
    /// offer. Sets `size`.
    case offer(path: String, authority: String)
    /// Stores the offered snapshot where `writeSnapshot` would. Sets `sha256`.
    case download(from: Source)
    case withdraw

    /// Where an agent serves its offer.
    package static let port = 2383
    /// Followed by the offset of a chunk.
    package static let chunkPath = "/v1/snapshot/"

    package struct Source: Sendable, Codable {
        package var podIP: String
        /// The name that the agent's certificate must match.
        package var hostName: String
        package var size: Int64
        /// The receiver's client certificate, as PEM.
        package var certificate: String
        package var key: SecretText

        package init(
            podIP: String,
            hostName: String,
            size: Int64,
            certificate: String,
            key: SecretText
        ) {
            self.podIP = podIP
            self.hostName = hostName
            self.size = size
            self.certificate = certificate
            self.key = key
        }
    }
}
