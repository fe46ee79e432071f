package import NIOCore

/// Collects the connections that queued output outside a read callback, and flushes them together
/// at the end of the event loop's tick. Confined to that event loop.
package final class FlushQueue {
    private let eventLoop: any EventLoop
    private var waiting: [HTTP2Connection] = []
    private var isScheduled = false
    private var unhurried: [HTTP2Connection] = []

    /// Long enough for most responses of a busy server.
    private static let longestDelay = TimeAmount.milliseconds(20)

    package init(eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    private func flush() {
        while !waiting.isEmpty {
            let connections = waiting
            waiting.removeAll(keepingCapacity: true)
            for connection in connections { connection.pump() }
        }
    }

    func add(_ connection: HTTP2Connection) {
        waiting.append(connection)
        guard !isScheduled else { return }
        isScheduled = true
        eventLoop.assumeIsolated().execute {
            self.isScheduled = false
            self.flush()
        }
    }

    /// Flushes the connection after a short delay. One timer serves them all.
    func addUnhurried(_ connection: HTTP2Connection) {
        unhurried.append(connection)
        guard unhurried.count == 1 else { return }
        eventLoop.assumeIsolated().scheduleTask(in: Self.longestDelay) {
            for connection in exchange(&self.unhurried, with: []) { connection.flushHeldOutput() }
        }
    }
}
