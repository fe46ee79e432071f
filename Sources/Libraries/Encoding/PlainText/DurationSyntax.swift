/// Durations as Go reads them, plus days: `100ms`, `1h30m`, `7d`, `1.5s`. The units may come in any
/// order. Negative durations are refused.
package enum DurationSyntax {
    package enum Failure: Error {
        case malformed
        case missingUnit
        /// 292 years or more, or a fraction of a nanosecond.
        case outOfRange
    }

    package static let units: [(suffix: String, nanoseconds: Int64)] = [
        ("d", 86_400_000_000_000), ("h", 3_600_000_000_000), ("m", 60_000_000_000),
        ("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1000), ("ns", 1),
    ]

    /// - Parameter roundsDown: Whether to drop a fraction of a nanosecond, as Go does.
    package static func nanoseconds(_ text: String, roundsDown: Bool) throws(Failure) -> Int64 {
        var rest = text.trimmingPrefix("+")
        if rest == "0" { return 0 }
        var total: Int128 = 0
        repeat {
            let number = rest.prefix { "0123456789.".contains($0) }
            let suffix = rest.dropFirst(number.count).prefix { !"0123456789.".contains($0) }
            rest = rest.dropFirst(number.count + suffix.count)
            let whole = number.prefix { $0 != "." }
            let fraction = number.dropFirst(whole.count + 1)
            guard whole.count + fraction.count > 0, !fraction.contains(".") else {
                throw .malformed
            }
            // Go accepts both the micro sign and the Greek letter.
            let name = suffix == "\u{B5}s" || suffix == "\u{3BC}s" ? "us" : suffix
            guard let unit = units.first(where: { $0.suffix == name })?.nanoseconds else {
                throw suffix.isEmpty ? .missingUnit : .malformed
            }
            var part: Int64 = 0
            for digit in fraction.compactMap(\.wholeNumberValue).reversed() {
                part += unit * Int64(digit)
                guard roundsDown || part.isMultiple(of: 10) else { throw .outOfRange }
                part /= 10
            }
            guard let count = Int64("0" + whole) else { throw .outOfRange }
            total += Int128(count) * Int128(unit) + Int128(part)
            guard total <= Int64.max else { throw .outOfRange }
        } while !rest.isEmpty
        return Int64(total)
    }
}
