package import NIOCore

/// Limits a client's pings as grpc-go does. A ping within `minTime` of the previous one is a
/// strike, unless the server sent something in between. With no open calls, the minimum interval is
/// two hours. The third strike closes the connection.
package struct PingPolicy {
    private static let maxStrikes = 2
    private static let idleTime = TimeAmount.hours(2)

    private let minTime: TimeAmount
    private let permitWithoutStream: Bool
    private var last: NIODeadline?
    private var strikes = 0
    private var hasProgressed = false

    package init(_ keepalive: GRPCKeepalive) {
        minTime = keepalive.minTime
        permitWithoutStream = keepalive.permitWithoutStream
    }

    /// Records that headers or data were sent, which allows the next ping immediately.
    package mutating func noteProgress() { hasProgressed = true }

    /// False if this ping exceeds the limit.
    package mutating func accept(at now: NIODeadline, hasCalls: Bool) -> Bool {
        defer { last = now }
        if hasProgressed {
            hasProgressed = false
            strikes = 0
            return true
        }
        let least = hasCalls || permitWithoutStream ? minTime : Self.idleTime
        if let last, now < last + least { strikes += 1 }
        return strikes <= Self.maxStrikes
    }
}
