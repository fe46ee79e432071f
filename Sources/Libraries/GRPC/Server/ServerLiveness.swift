import NIOCore

/// Tracks a connection's handshake timeout, keepalive and graceful shutdown.
struct ServerLiveness {
    /// The next action, and the delay until the next check.
    enum Verdict: Equatable {
        case again(TimeAmount)
        case ping(TimeAmount)
        case finishShutdown
        case dead(String)
    }

    private enum Shutdown {
        case none
        case announced(NIODeadline)
        case final
    }

    private var keepalive: Keepalive
    private var shutdown = Shutdown.none
    /// Whether the client's SETTINGS frame has arrived.
    var isGreeted = false

    let firstCheck: TimeAmount

    /// The deadline for the client's SETTINGS frame.
    private let greetingDue: NIODeadline
    /// How long after the first GOAWAY the second is sent, if the client does not answer sooner.
    private let shutdownGrace: TimeAmount

    init(_ settings: GRPCKeepalive, now: NIODeadline) {
        greetingDue = now + settings.handshakeTimeout
        keepalive = Keepalive(time: settings.time, timeout: settings.timeout)
        shutdownGrace = settings.shutdownGrace
        firstCheck = min(settings.handshakeTimeout, settings.time)
    }

    /// The first GOAWAY has been sent, the second not.
    var isShuttingDown: Bool { if case .announced = shutdown { true } else { false } }

    /// Both GOAWAY frames have been sent.
    var isShutDown: Bool { if case .final = shutdown { true } else { false } }

    /// Returns false if shutdown has already begun.
    mutating func beginShutdown(at now: NIODeadline) -> Bool {
        guard case .none = shutdown else { return false }
        shutdown = .announced(now)
        return true
    }

    /// Returns true only for the first call after `beginShutdown`.
    mutating func finishShutdown() -> Bool {
        guard isShuttingDown else { return false }
        shutdown = .final
        return true
    }

    mutating func check(lastRead: NIODeadline, now: NIODeadline) -> Verdict {
        if case .announced(let time) = shutdown, now >= time + shutdownGrace {
            return .finishShutdown
        }
        guard isGreeted else {
            guard now < greetingDue else { return .dead("the client did not finish the handshake") }
            return .again(min(greetingDue - now, firstCheck))
        }
        return switch keepalive.check(lastRead: lastRead, now: now) {
        case .again(let time): .again(time)
        case .ping(let time): .ping(time)
        case .dead: .dead("the client did not respond to keepalive pings")
        }
    }
}
