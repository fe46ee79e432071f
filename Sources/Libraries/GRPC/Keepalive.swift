package import NIOCore

/// Decides when to ping an idle peer and when to declare it dead.
package struct Keepalive {
    /// The next action, and the delay until the next check.
    package enum Verdict: Equatable {
        case again(TimeAmount)
        case ping(TimeAmount)
        case dead
    }

    /// The idle time after which the peer is pinged.
    package let time: TimeAmount
    /// How long the peer has to send any frame after a ping.
    package let timeout: TimeAmount
    private var pingedAt: NIODeadline?

    package init(time: TimeAmount, timeout: TimeAmount) {
        self.time = time
        self.timeout = timeout
    }

    package mutating func check(lastRead: NIODeadline, now: NIODeadline) -> Verdict {
        if let pingedAt, lastRead < pingedAt {
            let due = pingedAt + timeout
            return now >= due ? .dead : .again(due - now)
        }
        pingedAt = nil
        let due = lastRead + time
        guard now >= due else { return .again(due - now) }
        pingedAt = now
        return .ping(timeout)
    }
}
