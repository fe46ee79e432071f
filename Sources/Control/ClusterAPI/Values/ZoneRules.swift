/// The UTC offsets of a time zone, from a TZif file (RFC 8536).
package struct ZoneRules: Sendable {
    private let initialOffset: Int64
    /// In ascending order of time.
    private let transitions: [(time: Int64, offset: Int64)]
    /// Applies from the last transition on.
    private let footer: AnnualZoneRule?

    /// Nil if the bytes are not a complete TZif file.
    package init?(tzif bytes: [UInt8]) {
        guard var block = TZifBlock(bytes[...], timeSize: 4) else { return nil }
        var rule: AnnualZoneRule?
        // From version 2 on, a block with 64-bit times and a footer follow.
        if bytes[4] != 0 {
            guard let wide = TZifBlock(block.rest, timeSize: 8) else { return nil }
            block = wide
            guard wide.rest.count >= 2, wide.rest.last == UInt8(ascii: "\n") else { return nil }
            let text = String(decoding: wide.rest.dropFirst().dropLast(), as: UTF8.self)
            rule = AnnualZoneRule(text)
            guard rule != nil || text.isEmpty else { return nil }
        }
        initialOffset = block.initialOffset
        transitions = block.transitions
        footer = rule
    }

    /// How many seconds the zone is ahead of UTC at a time in seconds since 1970.
    package func offset(at time: Int64) -> Int64 {
        let lastTransition = transitions.last?.time ?? Int64.min
        if let footer, time >= lastTransition { return footer.offset(at: time) }
        let current = transitions.last(where: { $0.time <= time })
        return current?.offset ?? initialOffset
    }
}

/// A TZif header and the data that it describes.
private struct TZifBlock {
    let initialOffset: Int64
    let transitions: [(time: Int64, offset: Int64)]
    let rest: ArraySlice<UInt8>

    init?(_ bytes: ArraySlice<UInt8>, timeSize: Int) {
        guard bytes.count >= 44, bytes.starts(with: "TZif".utf8) else { return nil }
        func number(at position: Int, size: Int) -> Int64 {
            let field = bytes.dropFirst(position).prefix(size)
            var value = Int64(Int8(bitPattern: field.first ?? 0))
            for byte in field.dropFirst() { value = (value << 8) | Int64(byte) }
            return value
        }
        // UT indicators, standard indicators, leap seconds, transitions, types, characters.
        let counts = stride(from: 20, to: 44, by: 4).map { Int(number(at: $0, size: 4)) }
        guard counts.allSatisfy({ $0 >= 0 }), counts[4] > 0 else { return nil }
        let indicesStart: Int = 44 + counts[3] * timeSize
        let typesStart: Int = indicesStart + counts[3]
        var end: Int = typesStart + counts[4] * 6
        end += counts[2] * (timeSize + 4)
        end += counts[0] + counts[1] + counts[5]
        guard end <= bytes.count else { return nil }
        var found: [(time: Int64, offset: Int64)] = []
        for index in 0..<counts[3] {
            let type = Int(bytes[bytes.startIndex + indicesStart + index])
            guard type < counts[4] else { return nil }
            let time = number(at: 44 + index * timeSize, size: timeSize)
            found.append((time, number(at: typesStart + type * 6, size: 4)))
        }
        initialOffset = number(at: typesStart, size: 4)
        transitions = found
        rest = bytes.dropFirst(end)
    }
}

/// A POSIX TZ string, such as `CET-1CEST,M3.5.0,M10.5.0/3`.
private struct AnnualZoneRule: Sendable {
    private let standard: Int64
    private let daylight: Int64
    /// The start and the end of daylight saving time; empty if the zone has none.
    private let changes: [AnnualChange]

    init?(_ text: String) {
        let parts = text.split(separator: ",")
        guard var rest = parts.first else { return nil }
        // Names are letters, or anything in angle brackets. Offsets count west of Greenwich.
        var offsets: [Int64?] = []
        while !rest.isEmpty {
            let isBracketed = rest.hasPrefix("<")
            rest =
                isBracketed
                ? rest.drop(while: { $0 != ">" }).dropFirst() : rest.drop(while: { $0.isLetter })
            let offset = rest.prefix(while: { !$0.isLetter && $0 != "<" })
            offsets.append(clockSeconds(offset))
            rest = rest.dropFirst(offset.count)
        }
        let dates: [AnnualChange] = parts.dropFirst().compactMap { AnnualChange($0) }
        let hasDaylight = offsets.count == 2
        guard let west = offsets[0], dates.count == (hasDaylight ? 2 : 0) else { return nil }
        let daylightWest: Int64? = hasDaylight ? offsets[1] : nil
        standard = -west
        daylight = -(daylightWest ?? (west - 3600))
        changes = dates
    }

    func offset(at time: Int64) -> Int64 {
        guard changes.count == 2, time.magnitude < UInt64(1) << 60 else { return standard }
        let year = CivilDate(daysSince1970: Int64(floorDividing: time, by: 86_400)).year
        var latest = Int64.min
        var result = standard
        for nearYear in (year - 1)...(year + 1) {
            let start = changes[0].localTime(in: nearYear) - standard
            let end = changes[1].localTime(in: nearYear) - daylight
            for (change, offset) in [(start, daylight), (end, standard)]
            where change <= time && change >= latest {
                (latest, result) = (change, offset)
            }
        }
        return result
    }
}

/// A day of the year and a local time in a POSIX TZ string, such as `M10.5.0/3`.
private struct AnnualChange: Sendable {
    private enum Day: Sendable {
        /// Week 5 is the last of the month.
        case weekday(Int64, week: Int64, month: Int64)
        /// From 1, not counting February 29.
        case julian(Int64)
        /// From 0.
        case ordinal(Int64)
    }

    private let day: Day
    private let time: Int64

    init?(_ text: Substring) {
        let parts = text.split(separator: "/")
        guard let date = parts.first, let seconds = clockSeconds(parts.count > 1 ? parts[1] : "2")
        else { return nil }
        let fields = date.drop(while: { $0.isLetter }).split(separator: ".")
        let numbers: [Int64] = fields.compactMap { UInt16($0) }.map { Int64($0) }
        guard numbers.count == (date.hasPrefix("M") ? 3 : 1) else { return nil }
        time = seconds
        if date.hasPrefix("M") {
            day = .weekday(numbers[2], week: numbers[1], month: numbers[0])
        } else {
            day = date.hasPrefix("J") ? .julian(numbers[0]) : .ordinal(numbers[0])
        }
    }

    /// In seconds since 1970 on the local clock.
    func localTime(in year: Int64) -> Int64 {
        func firstDay(of month: Int64) -> Int64 {
            CivilDate(year: year, month: month, day: 1)?.daysSince1970 ?? 0
        }
        var days: Int64
        switch day {
        case .ordinal(let number): days = firstDay(of: 1) + number
        case .julian(let number) where number < 60: days = firstDay(of: 1) + (number - 1)
        case .julian(let number): days = firstDay(of: 3) + (number - 60)
        case .weekday(let weekday, let week, let month):
            days = firstDay(of: month)
            // January 1, 1970 was a Thursday.
            let ahead: Int64 = (weekday - days - 4) % 7
            days += ahead < 0 ? ahead + 7 : ahead
            days += (week - 1) * 7
            if CivilDate(daysSince1970: days).month != month { days -= 7 }
        }
        return days * 86_400 + time
    }
}

/// `[+-]hh[:mm[:ss]]` in seconds.
private func clockSeconds(_ text: Substring) -> Int64? {
    let isNegative = text.hasPrefix("-")
    let parts = text.dropFirst(isNegative ? 1 : 0).split(separator: ":")
    guard (1...3).contains(parts.count) else { return nil }
    let units: [Int64] = [3600, 60, 1]
    var seconds: Int64 = 0
    for (part, unit) in zip(parts, units) {
        guard let number = UInt8(part) else { return nil }
        seconds += Int64(number) * unit
    }
    return isNegative ? -seconds : seconds
}
