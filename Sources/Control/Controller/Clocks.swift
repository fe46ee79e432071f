package import ClusterAPI

/// The controller's only source of time.
package struct Clocks: Sendable {
    /// Never goes back, and advances while the machine sleeps.
    package let monotonicNow: @Sendable () -> Duration
    package let wallNow: @Sendable () -> Timestamp
    /// The offset from UTC of a schedule's time zone, in seconds, at a time in seconds since 1970.
    let utcOffsets: @Sendable (Schedule) -> (Int64) -> Int64

    package init(
        monotonicNow: @escaping @Sendable () -> Duration,
        wallNow: @escaping @Sendable () -> Timestamp,
        utcOffsets: @escaping @Sendable (Schedule) -> (Int64) -> Int64 = { _ in { _ in 0 } }
    ) {
        self.monotonicNow = monotonicNow
        self.wallNow = wallNow
        self.utcOffsets = utcOffsets
    }
}
