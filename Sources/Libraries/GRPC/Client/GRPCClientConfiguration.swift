package import NIOCore
package import TLS

package struct GRPCClientConfiguration: Sendable {
    /// Covers DNS, TCP, TLS and the server's first HTTP/2 frame.
    package var connectTimeout = TimeAmount.seconds(5)
    /// The largest response message, in bytes.
    package var maxReceiveMessageSize = 256 * 1024 * 1024
    /// Flow-control windows, in bytes.
    package var streamWindow = 1024 * 1024
    package var connectionWindow = 4 * 1024 * 1024
    /// The largest header block of a response.
    package var maxHeaderListSize = 64 * 1024
    /// The idle time after which the server is pinged; nil disables pings. Servers disconnect
    /// clients that ping too often.
    package var keepaliveTime: TimeAmount?
    /// How long the server may take to answer a ping.
    package var keepaliveTimeout = TimeAmount.seconds(20)
    package var userAgent = "etcd-operator"
    /// See `ReserveClaim`.
    package var claimsReserve = false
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
