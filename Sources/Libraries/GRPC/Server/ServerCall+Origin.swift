import NIOCore
package import TLS

extension ServerCall {
    /// The client's verified certificate; nil without one.
    package final var peerCertificate: PeerCertificate? {
        connection?.peerCertificate ?? local?.origin.peerCertificate
    }

    final var origin: CallOrigin {
        var origin = CallOrigin()
        origin.metadata = metadata
        origin.peerCertificate = peerCertificate
        origin.remoteAddress = remoteAddress
        origin.deadline = deadline
        return origin
    }
}
