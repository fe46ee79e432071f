import NIOCore
import Synchronization

/// Delays the HTTP/2 handshake of a member that has not caught up. Used from every event loop.
///
/// Such a member must answer the operator, so it cannot withhold the handshake as etcd does. But if
/// it answered at once, a gRPC client would prefer it to the members that serve, spend all its
/// attempts within seconds, and reconnect without a pause.
package final class HandshakeDelay: Sendable {
    private let hasEnded = Atomic<Bool>(false)

    /// Must stay under a second: the operator of every release probes with a timeout of two.
    private static let limit = TimeAmount.milliseconds(500)
    private static let pollInterval = TimeAmount.milliseconds(10)

    package init() {}

    package var isActive: Bool { !hasEnded.load(ordering: .acquiring) }

    /// The member has caught up.
    package func end() { hasEnded.store(true, ordering: .releasing) }

    /// Calls back after the delay, or as soon as the member has caught up.
    func wait(on loop: any EventLoop, _ done: @escaping () -> Void) {
        wait(until: loop.now + Self.limit, on: loop, done)
    }

    private func wait(until due: NIODeadline, on loop: any EventLoop, _ done: @escaping () -> Void)
    {
        guard isActive, loop.now < due else { return done() }
        loop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
            self.wait(until: due, on: loop, done)
        }
    }
}
