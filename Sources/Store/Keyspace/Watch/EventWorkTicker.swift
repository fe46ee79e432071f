/// Calls back periodically during event processing that cannot be sliced. A watcher receives each
/// revision in one piece, and one revision can delete a million keys.
package final class EventWorkTicker {
    /// Must not use the hub or change the keyspace.
    package var onInterval: (() -> Void)?
    private var events = 0

    package init() {}

    package func count() {
        events += 1
        if events.isMultiple(of: 4_096) { onInterval?() }
    }
}
