import Synchronization

/// Wakes one waiting task. Signals that arrive while no task waits are coalesced into one wake-up.
package final class WakeSignal: Sendable {
    /// Replaced after each wait.
    private let latch = Mutex(Latch())

    package init() {}

    /// Whether the next wait returns at once.
    var isRung: Bool { latch.withLock { $0 }.isOpen }

    package func ring() {
        latch.withLock { $0 }.open()
    }

    /// Returns at the next `ring()`, after the limit, or when the task is canceled.
    package func wait(atMost limit: Duration) async {
        let current = latch.withLock { $0 }
        if !current.isOpen { _ = await current.wait(atMost: limit) }
        latch.withLock { $0 = Latch() }
    }
}
