/// A CRD validation rule in the Common Expression Language (CEL).
///
/// It mirrors the Swift check next to it as closely as CEL allows. The API server rejects rules
/// with a high worst-case cost, so every string, list and map that a rule reads is bounded in the
/// schema.
package struct CELRule: Hashable, Sendable {
    /// The group or field that the expression calls `self`. Its defaults are applied before the
    /// rule runs.
    package let place: FieldPath
    /// Evaluates to true for valid values.
    package let expression: String
    /// The validation message, without a full stop.
    package let message: String

    init(at place: FieldPath, _ expression: String, says message: String) {
        self.place = place
        self.expression = expression
        self.message = message
    }

    init(at place: String, _ expression: String, says message: String) {
        self.init(at: FieldPath(parsing: place), expression, says: message)
    }
}

extension CELRule {
    /// A CEL expression that parses a duration field. CEL's `duration()` has no unit for days, so
    /// the days of `1d12h` are computed as a difference of timestamps.
    static func duration(_ value: String) -> String {
        let days = "double(\(value).substring(0, \(value).indexOf('d')))"
        let rest = "\(value).substring(\(value).indexOf('d') + 1)"
        return """
            (\(value).contains('d') ? \
            timestamp(int(\(days) * 86400.0)) - timestamp(0) \
            + (\(value).endsWith('d') ? duration('0s') : duration(\(rest))) : duration(\(value)))
            """
    }

    /// A CEL list of string literals.
    static func list(_ texts: [String]) -> String {
        "[\(texts.map { "'\($0)'" }.joined(separator: ", "))]"
    }
}
