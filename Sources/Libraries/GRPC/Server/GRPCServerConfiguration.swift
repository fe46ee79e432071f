package import NIOCore

/// A server's limits and timeouts. Defaults match etcd's where it has them.
package struct GRPCServerConfiguration {
    package var router: any GRPCRouter
    /// The largest request, in bytes. Larger ones fail with ResourceExhausted.
    package var maxReceiveMessageSize = 2 * 1024 * 1024
    /// The limit on concurrent calls per connection. `UInt32.max` announces no limit.
    package var maxConcurrentStreams = UInt32.max
    /// The limit on a request's header names and values, counting 32 extra bytes per field.
    package var maxHeaderListSize = 64 * 1024
    /// Flow-control windows in bytes, per stream and per connection.
    package var streamWindow = 1024 * 1024
    package var connectionWindow = 4 * 1024 * 1024
    /// The per-connection limit on bytes of incomplete requests and unread stream messages. Calls
    /// that exceed it fail with ResourceExhausted.
    package var maxHeldBytes = 64 * 1024 * 1024
    /// Once a connection has more unsent response bytes than this, its further unary requests wait.
    package var maxUnsentBytes = 16 * 1024 * 1024
    /// How long a client may leave a response unread while other calls wait for its
    /// `ResponseBudget`. The connection is closed after one to two times this interval.
    package var unreadTimeout = TimeAmount.seconds(2)
    package var keepalive = GRPCKeepalive()
    package var limits = GRPCFloodLimits()

    package init(router: any GRPCRouter) { self.router = router }
}

/// When the server pings idle clients, and how often clients may ping the server.
package struct GRPCKeepalive: Sendable {
    /// The idle time after which the client is pinged.
    package var time = TimeAmount.hours(2)
    /// How long the client has to send any frame after a ping.
    package var timeout = TimeAmount.seconds(20)
    /// The minimum interval between a client's pings. A client that keeps pinging faster is
    /// disconnected with GOAWAY ENHANCE_YOUR_CALM, `too_many_pings`.
    package var minTime = TimeAmount.seconds(5)
    /// Whether clients may ping when they have no call open.
    package var permitWithoutStream = false
    /// During shutdown, the longest wait between the first GOAWAY and the second, after which new
    /// calls are refused.
    package var shutdownGrace = TimeAmount.seconds(5)
    /// How long a new connection has to send its first SETTINGS frame.
    package var handshakeTimeout = TimeAmount.seconds(120)

    package init() {}
}

/// Per-connection rate limits on wasteful frames, each as a burst size and a rate.
package struct GRPCFloodLimits: Sendable {
    /// Calls reset by the client. An overloaded but legitimate client may reset thousands at once
    /// when their deadlines expire.
    package var resetBurst: UInt64 = 5000
    package var resetsPerSecond: UInt64 = 1000
    /// SETTINGS and empty DATA frames.
    package var emptyFrameBurst = 1000
    package var emptyFramesPerSecond = 100

    package init() {}
}
