import FoundationEssentials
import Glibc

/// The time of day. Only the expiry of tokens depends on it.
package enum WallClock {
    /// Milliseconds since 1970.
    package static func milliseconds() -> Int64 {
        var now = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &now)
        return Int64(now.tv_sec) * 1_000 + Int64(now.tv_nsec) / 1_000_000
    }

    /// UTC in RFC 3339's form with milliseconds, such as `2026-01-31T09:30:00.125Z`.
    package static func text(milliseconds: Int64) -> String {
        // `Date` is a floating-point number and could round the fraction, so it gets whole seconds.
        let fraction = (milliseconds % 1_000 + 1_000) % 1_000
        let seconds = (milliseconds - fraction) / 1_000
        let text = Date.ISO8601FormatStyle().format(Date(timeIntervalSince1970: Double(seconds)))
        let digits = String(1_000 + fraction).dropFirst()
        return "\(text.dropLast()).\(digits)Z"
    }
}
