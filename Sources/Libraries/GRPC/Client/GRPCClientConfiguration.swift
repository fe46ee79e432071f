package import NIOCore
package import TLS

/// How a client connects and what it accepts.
package struct GRPCClientConfiguration: Sendable {
    /// For looking up the name, connecting, TLS and the server's first HTTP/2 frame together.
    package var connectTimeout = TimeAmount.seconds(5)
    /// The largest answer or stream message in octets.
    package var maxReceiveMessageSize = 256 * 1024 * 1024
    /// Flow control windows in octets.
    package var streamWindow = 1024 * 1024
    package var connectionWindow = 4 * 1024 * 1024
    /// The largest header block of an answer.
    package var maxHeaderListSize = 64 * 1024
    /// Silence after which the server is pinged; nil: never. A server cuts off clients that ping
    /// more often than it likes.
    package var keepaliveTime: TimeAmount?
    /// How long the server may take to answer a ping.
    package var keepaliveTimeout = TimeAmount.seconds(20)
    package var userAgent = "etcd-operator"
    /// The IP address of a host, if it is known without DNS. TLS still verifies the host's name.
    package var knownAddress: @Sendable (_ host: String) -> String? = { _ in nil }
    /// Nil for plaintext.
    private(set) var tls: TLSContext?

    package init() {}

    /// Makes connections use TLS and offer HTTP/2 through ALPN.
    package mutating func useTLS(_ settings: TLSSettings) throws(TLSError) {
        var settings = settings
        settings.applicationProtocols = ["h2"]
        tls = try TLSContext(client: settings)
    }
}
