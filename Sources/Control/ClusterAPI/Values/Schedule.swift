/// When something happens again and again, as a cron expression.
///
///     */15 8-17 * * MON-FRI    every quarter of an hour in working hours
///     30 4 * * 7               Sundays at 4:30
///     0 0 13 * FRI             each 13th, and each Friday
///     @daily                   the same as 0 0 * * *
///     @every 1h30m             90 minutes after the previous run
///     TZ=Asia/Tokyo 0 3 * * *  at 3:00 in Tokyo; CRON_TZ= means the same
///
/// The five fields are minute, hour, day of the month, month and day of the week. Each is a list of
/// `*` (or `?`), a value or a range `a-b`, and every nth of it with `/n` (`a/n` runs from `a` to
/// the end, which for weekdays is Saturday).
/// Months and weekdays have names, 0 and 7 are both Sunday. As in cron, once both fields of days
/// are restricted, either suffices; a field is restricted unless it has a `*` of its own in its
/// list (`*/2` restricts, as for a CronJob of Kubernetes).
package struct Schedule: Hashable, Sendable {
    package let text: String
    /// The zone of a `CRON_TZ=` or `TZ=` prefix.
    package let timeZone: String?
    let timing: Timing

    enum Timing: Hashable, Sendable {
        case calendar(CronFields)
        case every(seconds: Int64)
    }

    package static let expectation: String = {
        let names = ScheduleField.shorthands.map(\.name).joined(separator: ", ")
        return "a cron expression with five fields such as \"30 4 * * SUN\", an interval such as "
            + "\"@every 6h\", or one of \(names)"
    }()

    /// Parses a schedule. The error names the invalid part and what it accepts.
    package init(parsing text: String) throws(ValueError) {
        var words = text.split(whereSeparator: \.isWhitespace)
        var zone: String?
        if let first = words.first, first.hasPrefix("CRON_TZ=") || first.hasPrefix("TZ=") {
            let name = String(first.drop { $0 != "=" }.dropFirst())
            guard TextRule.timeZone.accepts(name) else {
                throw Schedule.error("the prefix needs \(TextRule.timeZone.expectation)")
            }
            zone = name
            words.removeFirst()
        }
        self.text = text
        timeZone = zone
        timing = try Schedule.parse(words)
    }

    private static func parse(_ words: [Substring]) throws(ValueError) -> Timing {
        guard let name = words.first?.lowercased(), name.hasPrefix("@") else {
            return .calendar(try CronFields(words))
        }
        if name == "@every" {
            guard words.count == 2, let interval = try? Duration(parsing: String(words[1])),
                interval >= .seconds(1)
            else { throw error("@every needs a duration of at least 1s, such as 90m or 1h30m") }
            return .every(seconds: interval.components.seconds)
        }
        guard let known = ScheduleField.shorthands.first(where: { $0.name == name }) else {
            let hint = Suggestion.hint(for: name, among: ScheduleField.shorthands.map(\.name))
            throw ValueError(expected: expectation, hint: hint)
        }
        guard words.count == 1 else { throw error("nothing may follow \(name)") }
        return .calendar(try CronFields(known.meaning.split(separator: " ")))
    }

    fileprivate static func error(_ reason: String) -> ValueError {
        ValueError(expected: expectation, hint: "; \(reason)")
    }

    /// For a schedule that runs in every minute of only some hours, such as `* */6 * * *`: the
    /// number of those hours in a day, and the schedule that runs once in each.
    var oncePerHour: (hours: Int, text: String)? {
        guard case .calendar(let fields) = timing, let hours = fields.hoursWithEveryMinute else {
            return nil
        }
        var words = text.split(whereSeparator: \.isWhitespace)
        words[timeZone == nil ? 0 : 1] = "0"
        return (hours: hours, text: words.joined(separator: " "))
    }

    /// The first run after `moment`, in UTC; nil if there is none, as for February 30.
    package func next(after moment: Timestamp) -> Timestamp? {
        switch timing {
        case .calendar(let fields): return fields.next(after: moment)
        case .every(let interval):
            let (seconds, overflow) = moment.seconds.addingReportingOverflow(interval)
            return overflow ? nil : Timestamp(seconds: seconds)
        }
    }
}

struct CronFields: Hashable, Sendable {
    private let minutes: UInt64
    private let hours: UInt64
    private let days: UInt64
    private let months: UInt64
    private let weekdays: UInt64
    /// Whether a match of either the day of the month or the weekday is enough.
    private let isEitherDay: Bool
    /// Whether the hour field is unrestricted.
    let isHourly: Bool

    init(_ parts: [Substring]) throws(ValueError) {
        guard parts.count == ScheduleField.all.count else {
            let found = parts.count == 1 ? "there is 1 field" : "there are \(parts.count) fields"
            let advice = parts.count > 5 ? "; remove any field for seconds or years" : ""
            throw Schedule.error(found + advice)
        }
        var fields: [ScheduleField.Values] = []
        for (index, part) in parts.enumerated() {
            do throws(ScheduleField.CronFieldError) {
                fields.append(try ScheduleField.all[index].values(part))
            } catch {
                let name = ScheduleField.all[index].name
                throw Schedule.error("field \(index + 1), the \(name): \(error.description)")
            }
        }
        minutes = fields[0].mask
        hours = fields[1].mask
        days = fields[2].mask
        months = fields[3].mask
        // Bit 7 is Sunday too.
        weekdays = fields[4].mask | fields[4].mask >> 7
        isEitherDay = fields[2].isRestricted && fields[4].isRestricted
        isHourly = !fields[1].isRestricted
    }

    /// The number of scheduled hours; nil unless all minutes are scheduled, but not all hours.
    var hoursWithEveryMinute: Int? {
        minutes.nonzeroBitCount == 60 && hours.nonzeroBitCount < 24 ? hours.nonzeroBitCount : nil
    }

    /// The number of days to search. Leap days can be eight years apart, so nine years cover every
    /// possible date.
    private static let horizon: Int64 = 9 * 366

    func next(after moment: Timestamp) -> Timestamp? {
        let minute = Int64(floorDividing: moment.seconds, by: 60) + 1
        let today = Int64(floorDividing: minute, by: 1440)
        var earliest = minute - today * 1440
        for day in today...today + CronFields.horizon {
            if runs(on: day), let minute = firstMinute(from: earliest) {
                let (seconds, overflow) = (day * 1440 + minute).multipliedReportingOverflow(by: 60)
                return overflow ? nil : Timestamp(seconds: seconds)
            }
            earliest = 0
        }
        return nil
    }

    private func runs(on day: Int64) -> Bool {
        let date = CivilDate(daysSince1970: day)
        guard months.contains(date.month) else { return false }
        // The first of January 1970 was a Thursday.
        let weekday = day + 4 - Int64(floorDividing: day + 4, by: 7) * 7
        let isDay = days.contains(date.day)
        let isWeekday = weekdays.contains(weekday)
        return isEitherDay ? isDay || isWeekday : isDay && isWeekday
    }

    /// The first scheduled minute of the day at or after `earliest`.
    private func firstMinute(from earliest: Int64) -> Int64? {
        var minute = earliest % 60
        for hour in earliest / 60..<24 {
            if hours.contains(hour), let found = (minute..<60).first(where: minutes.contains) {
                return hour * 60 + found
            }
            minute = 0
        }
        return nil
    }
}

extension Schedule {
    static let hourly: Schedule = {
        guard let schedule = try? Schedule(parsing: "@hourly") else {
            fatalError("@hourly is not a schedule")
        }
        return schedule
    }()
}

extension Schedule: Codable {
    package init(from decoder: any Decoder) throws {
        try self.init(parsing: try decoder.singleValueContainer().decode(String.self))
    }

    package func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        try value.encode(text)
    }
}

extension Schedule: CustomStringConvertible {
    package var description: String { text }
}

extension UInt64 {
    fileprivate func contains(_ bit: Int64) -> Bool { self >> UInt64(bit) & 1 == 1 }
}

/// The syntax and parser of one of the five cron fields.
struct ScheduleField {
    struct Values {
        /// One bit for each value.
        var mask: UInt64 = 0
        var isRestricted = true
    }

    struct CronFieldError: Error, CustomStringConvertible {
        let description: String
    }

    let name: String
    let range: ClosedRange<Int>
    /// The names of the values, starting at `range.lowerBound`.
    let words: [String]

    static let all = [
        ScheduleField(name: "minute", range: 0...59, words: []),
        ScheduleField(name: "hour", range: 0...23, words: []),
        ScheduleField(name: "day of the month", range: 1...31, words: []),
        ScheduleField(
            name: "month",
            range: 1...12,
            words: [
                "JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC",
            ]
        ),
        ScheduleField(
            name: "day of the week",
            range: 0...7,
            words: ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]
        ),
    ]

    static let shorthands: [(name: String, meaning: String)] = [
        ("@hourly", "0 * * * *"), ("@daily", "0 0 * * *"), ("@midnight", "0 0 * * *"),
        ("@weekly", "0 0 * * 0"), ("@monthly", "0 0 1 * *"), ("@yearly", "0 0 1 1 *"),
        ("@annually", "0 0 1 1 *"),
    ]

    func values(_ text: Substring) throws(CronFieldError) -> Values {
        var values = Values()
        for item in text.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = item.split(separator: "/", omittingEmptySubsequences: false)
            guard parts.count <= 2 else {
                throw CronFieldError(description: "\"\(item)\" has two steps")
            }
            let step = try parts.count == 2 ? step(parts[1]) : nil
            let isWildcard = parts[0] == "*" || parts[0] == "?"
            if isWildcard, step ?? 1 == 1 { values.isRestricted = false }
            let span = try isWildcard ? range : span(parts[0], hasStep: step != nil)
            for value in stride(from: span.lowerBound, through: span.upperBound, by: step ?? 1) {
                values.mask |= 1 << UInt64(value)
            }
        }
        return values
    }

    private func step(_ text: Substring) throws(CronFieldError) -> Int {
        guard let step = ScheduleField.number(text), step > 0 else {
            throw CronFieldError(description: "expected a step from 1 to 9999, found \"\(text)\"")
        }
        return step
    }

    /// `a` or `a-b`; a single value with a step runs to the end.
    private func span(_ text: Substring, hasStep: Bool) throws(CronFieldError) -> ClosedRange<Int> {
        let ends = text.split(separator: "-", omittingEmptySubsequences: false)
        guard ends.count <= 2 else {
            throw CronFieldError(description: "expected a range such as 1-5, found \"\(text)\"")
        }
        let first = try value(ends[0])
        // Weekday 7 is only another name for Sunday, so `1/2` must not reach it.
        let end = words.isEmpty ? range.upperBound : max(first, range.lowerBound + words.count - 1)
        let last = try ends.count == 2 ? value(ends[1]) : (hasStep ? end : first)
        guard first <= last else {
            throw CronFieldError(description: "\"\(text)\" runs backwards")
        }
        return first...last
    }

    private func value(_ text: Substring) throws(CronFieldError) -> Int {
        if let number = ScheduleField.number(text), range.contains(number) { return number }
        if let index = words.firstIndex(of: text.uppercased()) { return range.lowerBound + index }
        let names = words.isEmpty ? "" : ", or \(words[0]) to \(words[words.count - 1])"
        let numbers = "\(range.lowerBound) to \(range.upperBound)"
        throw CronFieldError(description: "expected \(numbers)\(names), found \"\(text)\"")
    }

    private static func number(_ text: Substring) -> Int? {
        guard (1...4).contains(text.utf8.count),
            text.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) })
        else { return nil }
        return Int(text)
    }
}
