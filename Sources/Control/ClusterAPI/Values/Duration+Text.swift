import Encoding

extension Duration {
    package static let expectation = "a duration such as 100ms, 30s, 1h30m or 7d"

    static let missingUnitHint = "; the number needs a unit: ms, s, m, h or d"

    /// Reads `DurationSyntax` exactly, down to the nanosecond.
    package init(parsing text: String) throws(ValueError) {
        do {
            self = .nanoseconds(try DurationSyntax.nanoseconds(text, roundsDown: false))
        } catch .outOfRange {
            throw ValueError(expected: "a whole number of nanoseconds below 292 years")
        } catch {
            let hint = error == .missingUnit ? Self.missingUnitHint : ""
            throw ValueError(expected: Self.expectation, hint: hint)
        }
    }

    /// Exact to the nanosecond and readable by `init(parsing:)`: `1h30m`, `100ms`, `0s`.
    package var text: String {
        let (seconds, attoseconds) = components
        var nanoseconds = attoseconds / 1_000_000_000
        var rest = seconds
        guard seconds >= 0, nanoseconds >= 0 else { return "-" + (Duration.zero - self).text }
        var parts = ""
        for unit in DurationSyntax.units where unit.nanoseconds >= 1_000_000_000 {
            let size = unit.nanoseconds / 1_000_000_000
            if rest / size > 0 { parts += "\(rest / size)\(unit.suffix)" }
            rest %= size
        }
        for unit in DurationSyntax.units where unit.nanoseconds < 1_000_000_000 {
            let count = nanoseconds / unit.nanoseconds
            if count > 0 { parts += "\(count)\(unit.suffix)" }
            nanoseconds %= unit.nanoseconds
        }
        return parts.isEmpty ? "0s" : parts
    }

    /// A measured duration for messages: `408ms`, `1.5s`, `2m5s`. It is rounded up, so that a
    /// duration above a limit never prints as equal to it.
    package var approximateText: String {
        if self < .seconds(1) { return Duration.milliseconds(milliseconds).text }
        let tenths = (milliseconds + 99) / 100
        if tenths < 600, tenths % 10 != 0 { return "\(tenths / 10).\(tenths % 10)s" }
        return Duration.seconds((tenths + 9) / 10).text
    }

    /// An age as one short word, rounded down: `45s`, `12m`, `3h5m`, `2d4h`. Never negative.
    package var ageText: String {
        let seconds = Swift.max(components.seconds, 0)
        let unit: Int64 = seconds < 60 ? 1 : seconds < 86_400 ? 60 : 3600
        return Duration.seconds(seconds - seconds % unit).text
    }

    /// Whole milliseconds, rounded towards zero.
    package var milliseconds: Int64 {
        let (seconds, attoseconds) = components
        let (scaled, overflow) = seconds.multipliedReportingOverflow(by: 1000)
        if overflow { return seconds < 0 ? .min : .max }
        return scaled + attoseconds / 1_000_000_000_000_000
    }
}
