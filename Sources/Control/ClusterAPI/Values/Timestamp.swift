/// A wall-clock time, formatted as RFC 3339 in UTC: `2026-11-22T10:15:00.25Z`.
package struct Timestamp: Hashable, Comparable, Sendable {
    /// Since 1970-01-01T00:00:00Z.
    package let seconds: Int64
    /// In 0 ..< 1,000,000,000. Always added to `seconds`, even before 1970.
    package let nanoseconds: Int32

    package init(seconds: Int64, nanoseconds: Int32 = 0) {
        guard (0..<1_000_000_000).contains(nanoseconds) else {
            fatalError("timestamp nanoseconds out of range: \(nanoseconds)")
        }
        self.seconds = seconds
        self.nanoseconds = nanoseconds
    }

    /// - Parameter milliseconds: Since 1970-01-01T00:00:00Z.
    package init(milliseconds: Int64) {
        let rest = (milliseconds % 1000 + 1000) % 1000
        self.init(
            seconds: Int64(floorDividing: milliseconds, by: 1000),
            nanoseconds: Int32(rest * 1_000_000)
        )
    }

    /// Since 1970-01-01T00:00:00Z, rounded down.
    package var milliseconds: Int64 { seconds * 1000 + Int64(nanoseconds) / 1_000_000 }

    package static func < (left: Timestamp, right: Timestamp) -> Bool {
        (left.seconds, left.nanoseconds) < (right.seconds, right.nanoseconds)
    }

    /// Adds a duration, saturating on overflow.
    package func advanced(by duration: Duration) -> Timestamp {
        let (wholeSeconds, attoseconds) = duration.components
        let nanos = Int64(nanoseconds) + attoseconds / 1_000_000_000
        let carry = Int64(floorDividing: nanos, by: 1_000_000_000)
        let (sum, overflow) = seconds.addingReportingOverflow(wholeSeconds)
        let (total, overflowOfCarry) = sum.addingReportingOverflow(carry)
        if overflow || overflowOfCarry { return Timestamp(seconds: wholeSeconds < 0 ? .min : .max) }
        return Timestamp(seconds: total, nanoseconds: Int32(nanos - carry * 1_000_000_000))
    }

    /// The time since `earlier`; negative if that is in fact later.
    package func since(_ earlier: Timestamp) -> Duration {
        .seconds(seconds) - .seconds(earlier.seconds)
            + .nanoseconds(Int64(nanoseconds) - Int64(earlier.nanoseconds))
    }
}

extension Timestamp: CustomStringConvertible {
    package var description: String {
        let day = Int64(floorDividing: seconds, by: 86_400)
        let second = (seconds % 86_400 + 86_400) % 86_400
        let date = CivilDate(daysSince1970: day)
        var text = "\(padded(date.year, 4))-\(padded(date.month, 2))-\(padded(date.day, 2))"
        text +=
            "T\(padded(second / 3600, 2)):\(padded(second / 60 % 60, 2)):\(padded(second % 60, 2))"
        if nanoseconds != 0 {
            var fraction = padded(Int64(nanoseconds), 9)
            while fraction.hasSuffix("0") { fraction.removeLast() }
            text += ".\(fraction)"
        }
        return text + "Z"
    }

    /// Parses RFC 3339 with any offset and up to nine fractional digits. Nil for a malformed text,
    /// an invalid date or time, or a leap second.
    package init?(_ text: String) {
        self.init(text, isStrict: true)
    }

    /// Reads a time from the command line: a duration before `now`, a time of day, or RFC 3339 in
    /// which the seconds are optional and the zone may also be `UTC`, `+01` or `+0100`, after a
    /// space or not.
    package init(parsing text: String, now: Timestamp) throws(ValueError) {
        if let time = Timestamp.time(text, now: now) {
            self = time
        } else if let age = try? Duration(parsing: text) {
            self = now.advanced(by: .zero - age)
        } else if Timestamp.time(text + "Z", now: now) != nil {
            throw ValueError(expected: "a time with a zone; add Z for UTC, or an offset like +01")
        } else {
            throw ValueError(
                expected: "a time such as 2026-11-22T10:15Z or 10:15Z, or a duration such as 5m"
            )
        }
    }

    private static func time(_ text: String, now: Timestamp) -> Timestamp? {
        Timestamp(text, isStrict: false) ?? Timestamp(timeOfDay: text, notAfter: now)
    }

    /// The most recent occurrence of a time of day with a zone, such as `17:56:43Z`.
    package init?(timeOfDay text: String, notAfter now: Timestamp) {
        guard let first = Timestamp("1970-01-01T" + text, isStrict: false) else { return nil }
        let elapsed = now.seconds - first.seconds - (now.nanoseconds < first.nanoseconds ? 1 : 0)
        let days = Int64(floorDividing: elapsed, by: 86_400)
        self.init(seconds: first.seconds + days * 86_400, nanoseconds: first.nanoseconds)
    }

    private init?(_ text: String, isStrict: Bool) {
        var reader = DigitReader(text)
        guard let year = reader.number(digits: 4), reader.take("-"),
            let month = reader.number(digits: 2), reader.take("-"),
            let day = reader.number(digits: 2),
            reader.take("T") || reader.take("t") || reader.take(" "),
            let hour = reader.number(digits: 2), reader.take(":"),
            let minute = reader.number(digits: 2),
            hour < 24, minute < 60,
            let date = CivilDate(year: year, month: month, day: day)
        else { return nil }
        let hasSeconds = reader.take(":")
        guard hasSeconds || !isStrict, let second = reader.number(digits: hasSeconds ? 2 : 0),
            second < 60
        else { return nil }
        var nanos: Int64 = 0
        if hasSeconds, reader.take(".") {
            guard let fraction = reader.fraction() else { return nil }
            nanos = fraction
        }
        guard let offset = reader.offset(isStrict: isStrict), reader.isAtEnd else { return nil }
        self.init(
            seconds: date.daysSince1970 * 86_400 + hour * 3600 + minute * 60 + second - offset,
            nanoseconds: Int32(nanos)
        )
    }
}

extension Timestamp: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let time = Timestamp(text) else {
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "expected a time such as 2026-11-22T10:15:00Z, found \"\(text)\""
            )
        }
        self = time
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

private func padded(_ number: Int64, _ width: Int) -> String {
    let digits = String(number.magnitude)
    let zeros = String(repeating: "0", count: max(0, width - digits.count))
    return (number < 0 ? "-" : "") + zeros + digits
}

/// A scanner for the fields of an RFC 3339 timestamp. `Date.ISO8601FormatStyle` would read
/// 30 February as a day in March, ignore trailing text, and round the nanoseconds.
private struct DigitReader {
    private var rest: Substring.UTF8View

    init(_ text: String) {
        rest = text[...].utf8
    }

    var isAtEnd: Bool { rest.isEmpty }

    mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard rest.first == UInt8(ascii: character) else { return false }
        rest.removeFirst()
        return true
    }

    mutating func number(digits: Int) -> Int64? {
        var value: Int64 = 0
        for _ in 0..<digits {
            guard let digit = digit() else { return nil }
            value = value * 10 + digit
        }
        return value
    }

    /// Reads one to nine fractional digits as nanoseconds.
    mutating func fraction() -> Int64? {
        var value: Int64 = 0
        var count = 0
        while let digit = digit() {
            count += 1
            guard count <= 9 else { return nil }
            value = value * 10 + digit
        }
        guard count > 0 else { return nil }
        for _ in count..<9 { value *= 10 }
        return value
    }

    /// The zone's offset in seconds. RFC 3339 has only `Z` and `+hh:mm`.
    mutating func offset(isStrict: Bool) -> Int64? {
        if !isStrict {
            _ = take(" ")
            if rest.starts(with: "UTC".utf8) || rest.starts(with: "utc".utf8) {
                rest.removeFirst(3)
                return 0
            }
        }
        if take("Z") || take("z") { return 0 }
        let sign: Int64
        if take("+") {
            sign = 1
        } else if take("-") {
            sign = -1
        } else {
            return nil
        }
        guard let hours = number(digits: 2), hours < 24 else { return nil }
        if !isStrict, isAtEnd { return sign * hours * 3600 }
        guard take(":") || !isStrict, let minutes = number(digits: 2), minutes < 60 else {
            return nil
        }
        return sign * (hours * 3600 + minutes * 60)
    }

    private mutating func digit() -> Int64? {
        guard let byte = rest.first, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else {
            return nil
        }
        rest.removeFirst()
        return Int64(byte - UInt8(ascii: "0"))
    }
}
