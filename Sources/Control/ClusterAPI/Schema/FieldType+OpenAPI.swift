/// A field's type as an OpenAPI schema, plus CEL rules for what OpenAPI cannot express.
///
/// The operator accepts whatever the API server accepts, except for schedules with backward ranges,
/// impossible dates or sub-second intervals, which only the operator detects. Conversely, the API
/// server rejects a few spellings that the operator accepts: `0.25m`, `100000us` and an unquoted
/// version.
extension FieldType {
    package var openAPI: FieldTree {
        switch self {
        case .boolean: .map(["type": "boolean"])
        case .integer(let range): FieldType.integer(range)
        case .number(let range):
            .map([
                "type": "number", "minimum": FieldType.number(range.lowerBound),
                "maximum": FieldType.number(range.upperBound),
            ])
        case .text(let rule): FieldType.text(rule)
        case .choice(let words): .map(["type": "string", "enum": .texts(words)])
        case .quantity(let range):
            FieldType.integerOrText(
                range.lowerBound.bytes...range.upperBound.bytes,
                pattern: FieldType.quantityPattern
            )
        case .duration(_, let step, orZero: true):
            FieldType.integerOrText(0...0, pattern: FieldType.durationPattern(step))
        case .duration(_, let step, orZero: false):
            .map([
                "type": "string", "pattern": .text(FieldType.durationPattern(step)),
                "minLength": 1, "maxLength": 32,
            ])
        case .schedule:
            .map(["type": "string", "pattern": .text(Schedule.pattern), "maxLength": 256])
        case .paths(let count): FieldType.set(of: .path, atMost: count)
        case .hosts(let count): FieldType.set(of: .address, atMost: count)
        case .endpoints(let count): FieldType.set(of: .endpoint, atMost: count)
        case .namespaces(let count): FieldType.set(of: .label(maxLength: 63), atMost: count)
        case .networks(let count), .prefixes(let count): FieldType.set(of: .any, atMost: count)
        case .texts(_, let values):
            .map([
                "type": "object", "maxProperties": 64,
                "additionalProperties": FieldType.text(values),
            ])
        case .object: .map(["type": "object", "x-kubernetes-preserve-unknown-fields": true])
        case .permissions: Permission.openAPI
        case .objects:
            .map([
                "type": "array", "items": FieldType.object.openAPI,
                "x-kubernetes-list-type": "atomic",
            ])
        }
    }

    /// The constraints that the OpenAPI schema cannot express, for the field at `place`.
    func celRules(at place: FieldPath) -> [CELRule] {
        switch self {
        case .boolean, .integer, .number, .text, .choice, .schedule, .paths, .hosts, .networks,
            .endpoints, .namespaces, .prefixes, .object, .objects, .permissions:
            return []
        case .quantity(let range):
            // The OpenAPI schema already bounds plain integers.
            let bounds =
                "quantity(self).compareTo(quantity('\(range.lowerBound)')) >= 0 && "
                + "quantity(self).compareTo(quantity('\(range.upperBound)')) <= 0"
            let message = "must be \(expectation)"
            return [CELRule(at: place, "type(self) == int || (\(bounds))", says: message)]
        case .duration(let range, _, let orZero):
            let lower = FieldType.celDuration(range.lowerBound)
            let upper = FieldType.celDuration(range.upperBound)
            let bounds = """
                [\(CELRule.duration("self"))].all(time, \
                \(orZero ? "time == duration('0s') || " : "")\
                (time >= \(lower) && time <= \(upper)))
                """
            return [
                CELRule(
                    at: place,
                    orZero ? "type(self) == int || \(bounds)" : bounds,
                    says: "must be \(expectation)"
                )
            ]
        case .texts(let keys, _):
            guard let pattern = keys.pattern else { return [] }
            return [
                CELRule(
                    at: place,
                    "self.all(name, size(name) <= \(keys.maxLength) && "
                        + "name.matches('\(pattern.replacing("\\", with: "\\\\"))'))",
                    says: "every key must be \(keys.expectation)"
                )
            ]
        }
    }

    private static func integer(_ range: ClosedRange<Int64>) -> FieldTree {
        bounded(.map(["type": "integer", "format": "int64"]), to: range)
    }

    /// The API server stores bounds as floats, so only the operator checks those beyond 2^53. They
    /// would be rounded, and `Int64.max` would overflow and reject every value.
    private static func bounded(_ form: FieldTree, to range: ClosedRange<Int64>) -> FieldTree {
        let limit: UInt64 = 1 << 53
        var tree = form
        if range.lowerBound.magnitude < limit {
            tree = tree.adding(["minimum": FieldTree(.integer(range.lowerBound))])
        }
        if range.upperBound.magnitude < limit {
            tree = tree.adding(["maximum": FieldTree(.integer(range.upperBound))])
        }
        return tree
    }

    private static func set(of rule: TextRule, atMost count: Int) -> FieldTree {
        .map([
            "type": "array", "maxItems": FieldTree(.integer(Int64(count))),
            "items": FieldType.text(rule), "x-kubernetes-list-type": "set",
        ])
    }

    private static func number(_ value: Double) -> FieldTree {
        FieldTree(Int64(exactly: value).map { .integer($0) } ?? .number("\(value)"))
    }

    private static func text(_ rule: TextRule) -> FieldTree {
        var tree: FieldTree = .map(["type": "string"])
        if let pattern = rule.pattern { tree = tree.adding(["pattern": .text(pattern)]) }
        return tree.adding(["maxLength": FieldTree(.integer(Int64(rule.maxLength)))])
    }

    /// An integer within `range`, or a string that matches `pattern`. Int-or-string is one of the
    /// few unions that a structural schema allows.
    private static func integerOrText(_ range: ClosedRange<Int64>, pattern: String) -> FieldTree {
        let form: FieldTree = .map([
            "anyOf": [.map(["type": "integer"]), .map(["type": "string"])],
            "x-kubernetes-int-or-string": true,
        ])
        return bounded(form, to: range).adding(["pattern": .text(pattern), "maxLength": 32])
    }

    private static let quantityPattern =
        "^\\+?(([0-9]+(\\.[0-9]*)?|\\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?"
        + "|[1-9][0-9]{6,}m)$"

    /// Limits each unit's decimal places so that the value stays a multiple of `step`.
    private static func durationPattern(_ step: Duration) -> String {
        let units = ["d", "h", "m", "s", "ms"]
        let digits = step == .seconds(1) ? [2, 2, 1, 0] : [3, 3, 3, 3, 0]
        let parts = zip(units, digits).map { unit, digits in
            let digit = digits == 1 ? "[0-9]" : "[0-9]{1,\(digits)}"
            let fraction = digits == 0 ? "" : "(\\.\(digit))?"
            return "[0-9]+\(fraction)\(unit)"
        }
        // Days come first, where `CELRule.duration` looks for them.
        let smaller = parts.dropFirst().joined(separator: "|")
        return "^(0|(\(parts[0]))?(\(smaller))*)$"
    }

    /// A CEL duration literal, in the largest unit that divides the bound.
    private static func celDuration(_ bound: Duration) -> String {
        let units: [(String, Int64)] = [("h", 3_600_000), ("m", 60_000), ("s", 1000)]
        let time = bound.milliseconds
        let (unit, size) = units.first { time % $0.1 == 0 } ?? ("ms", 1)
        return "duration('\(time / size)\(unit)')"
    }
}

extension Schedule {
    /// A regular expression that matches a schedule or the empty string.
    package static let pattern: String = {
        let numbers = [
            "[0-5]?[0-9]", "([01]?[0-9]|2[0-3])", "(0?[1-9]|[12][0-9]|3[01])",
            "(0?[1-9]|1[0-2]", "(0?[0-7]",
        ]
        let fields = zip(numbers, ScheduleField.all).map { number, field in
            let words = field.words.joined(separator: "|")
            let value = field.words.isEmpty ? number : "\(number)|(?i:\(words)))"
            let item = "([*?]|\(value)(-\(value))?)(/[1-9][0-9]{0,3})?"
            return "\(item)(,\(item))*"
        }
        let names = ScheduleField.shorthands.map { $0.name.dropFirst() }.joined(separator: "|")
        let zone = "((CRON_)?TZ=[A-Za-z0-9][A-Za-z0-9/_+-]{0,63}\\s+)?"
        let interval = "@every\\s+([0-9]+(\\.[0-9]{1,3})?(d|h|ms|m|s))+"
        let calendar = fields.joined(separator: "\\s+")
        return "^(|\\s*\(zone)(@(?i:\(names))|\(interval)|\(calendar))\\s*)$"
    }()
}
