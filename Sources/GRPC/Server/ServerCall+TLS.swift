import NIOCore
package import TLS

extension ServerCall {
    /// The client's verified certificate; nil without one, or once the connection is closed.
    package final var peerCertificate: PeerCertificate? {
        connection?.context?.channel.tlsPeerCertificate ?? local?.origin.peerCertificate
    }
}
