package enum FieldType: Hashable, Sendable {
    case boolean
    case integer(ClosedRange<Int64>)
    case number(ClosedRange<Double>)
    case text(TextRule)
    case choice([String])
    case quantity(ClosedRange<Quantity>)
    /// Whole multiples of `step`; `orZero` allows 0 besides the range.
    case duration(ClosedRange<Duration>, step: Duration, orZero: Bool)
    /// A cron expression, or the empty string.
    case schedule
    /// Unique file paths.
    case paths(atMost: Int)
    /// Unique host names and IP addresses.
    case hosts(atMost: Int)
    /// Unique client URLs.
    case endpoints(atMost: Int)
    /// Address ranges in CIDR notation.
    case networks(atMost: Int)
    /// Unique names of namespaces.
    case namespaces(atMost: Int)
    /// Prefixes of etcd keys.
    case prefixes(atMost: Int)
    /// A map of strings to strings.
    case texts(keys: TextRule, values: TextRule)
    /// A Kubernetes object with any contents.
    case object
    /// A list of Kubernetes objects with any contents.
    case objects
    case permissions

    /// Describes valid values, to follow the word "expected" in a message.
    package var expectation: String {
        switch self {
        case .boolean: "true or false"
        case .integer(let range):
            range.upperBound == .max
                ? "an integer of at least \(range.lowerBound)"
                : "an integer from \(range.lowerBound) to \(range.upperBound)"
        case .number(let range):
            "a number from \(range.lowerBound.text) to \(range.upperBound.text)"
        case .text(let rule): rule.expectation
        case .choice(let words):
            // Quote choices that YAML would otherwise read as numbers.
            words.map { $0.first?.isNumber == true ? "\"\($0)\"" : $0 }.joined(separator: " or ")
        case .quantity(let range):
            "a number of bytes from \(range.lowerBound) to \(range.upperBound), such as "
                + Self.examples(in: range)
        case .duration(let range, let step, let orZero):
            (orZero ? "0 or " : "")
                + "a duration from \(range.lowerBound.text) to \(range.upperBound.text) in whole "
                + "\(step == .seconds(1) ? "seconds" : "milliseconds"), such as "
                + Self.examples(in: range, step: step)
        case .schedule: Schedule.expectation
        case .paths(let count): "a list of at most \(count) unique paths"
        case .hosts(let count): "a list of at most \(count) unique host names and IP addresses"
        case .endpoints(let count): "a list of at most \(count) unique client URLs"
        case .networks(let count): "a list of at most \(count) unique ranges, such as 10.0.0.0/8"
        case .namespaces(let count): "a list of at most \(count) unique names of namespaces"
        case .prefixes(let count): "a list of at most \(count) unique key prefixes"
        case .texts: "a map of strings to strings"
        case .object: "a map, as in a Kubernetes Pod"
        case .objects: "a list of maps, as in a Kubernetes Pod"
        case .permissions: Permission.expectation
        }
    }

    /// Up to two sizes that the field accepts.
    private static func examples(in range: ClosedRange<Quantity>) -> String {
        let usual: [Int64] = [8 << 30, 500_000_000, 8 << 20, 500_000]
        let valid = usual.map { Quantity(bytes: $0) }.filter { range.contains($0) }
        let shown = valid.isEmpty ? [range.lowerBound] : Array(valid.prefix(2))
        return shown.map { "\($0)" }.joined(separator: " or ")
    }

    /// Up to two durations that the field accepts.
    private static func examples(in range: ClosedRange<Duration>, step: Duration) -> String {
        let usual: [Int64] = [100, 5000, 90_000, 43_200_000, 604_800_000]
        let valid = usual.filter { $0.isMultiple(of: step.milliseconds) }
            .map { Duration.milliseconds($0) }.filter { range.contains($0) }
        let shown = valid.isEmpty ? [range.lowerBound] : Array(valid.prefix(2))
        return shown.map(\.text).joined(separator: " or ")
    }

    /// The type name that `explain` shows.
    package var name: String {
        switch self {
        case .boolean: "boolean"
        case .integer: "integer"
        case .number: "number"
        case .text, .choice: "string"
        case .quantity: "quantity"
        case .duration: "duration"
        case .schedule: "schedule"
        case .paths, .hosts, .endpoints, .networks, .namespaces, .prefixes: "[]string"
        case .texts: "map[string]string"
        case .object: "object"
        case .objects, .permissions: "[]object"
        }
    }
}

extension Double {
    /// Formats a whole number without a fraction.
    fileprivate var text: String { Int64(exactly: self).map { "\($0)" } ?? "\(self)" }
}
