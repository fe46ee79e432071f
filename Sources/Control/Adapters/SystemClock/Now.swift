package import ClusterAPI
package import Controller
import Libc

/// The wall clock in nanoseconds since 1970.
package func wallNanoseconds() -> Int64 {
    var now = timespec()
    // Cannot fail for this clock.
    _ = unsafe clock_gettime(CLOCK_REALTIME, &now)
    return Int64(now.tv_sec) * 1_000_000_000 + Int64(now.tv_nsec)
}

/// The wall clock, truncated to milliseconds to keep statuses readable.
package func wallNow() -> Timestamp {
    let nanoseconds = wallNanoseconds()
    return Timestamp(
        seconds: nanoseconds / 1_000_000_000,
        nanoseconds: Int32(nanoseconds % 1_000_000_000 / 1_000_000 * 1_000_000)
    )
}

/// The time on a monotonic clock that keeps running during system sleep.
package func monotonicNow() -> Duration {
    ContinuousClock.now - monotonicStart
}

/// A fixed point in the past, so that the time since it is always positive.
private let monotonicStart = ContinuousClock.now - .seconds(1)

extension Clocks {
    package static let machine = Clocks(
        monotonicNow: Adapters.monotonicNow,
        wallNow: Adapters.wallNow,
        utcOffsets: { $0.offsets() }
    )
}
