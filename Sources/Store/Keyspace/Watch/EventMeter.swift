/// Calls back now and then during work on events that cannot be cut into slices. A watcher gets a
/// revision whole, and one revision can delete a million keys.
package final class EventMeter {
    /// Must not use the hub or change the keyspace.
    package var onInterval: (() -> Void)?
    private var events = 0

    package init() {}

    package func count() {
        events += 1
        if events.isMultiple(of: 4_096) { onInterval?() }
    }
}
