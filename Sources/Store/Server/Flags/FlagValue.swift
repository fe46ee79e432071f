import Encoding
import GRPC

/// Parsers for flag values in Go's syntax.
enum FlagValue {
    /// Go's `strconv.ParseBool`.
    static func boolean(_ text: String) -> Bool? {
        switch text {
        case "1", "t", "T", "TRUE", "true", "True": true
        case "0", "f", "F", "FALSE", "false", "False": false
        default: nil
        }
    }

    /// The items of a comma-separated list, without the spaces around them.
    static func list(_ text: String) -> [String] {
        text.split(separator: ",").map { (item: Substring) -> String in
            var item = item.drop { $0 == " " }
            while item.last == " " { item.removeLast() }
            return String(item)
        }
    }

    /// A comma-separated list of percent-encoded key prefixes, in which `*` stands for all keys.
    static func prefixes(_ text: String) -> [[UInt8]] {
        list(text).filter { !$0.isEmpty }
            .map { $0 == "*" ? [] : Array(PercentEncoding.decode($0).utf8) }
    }

    /// Go's duration notation in nanoseconds: `0`, `300ms`, `1.5h`, `1h30m`; nil when malformed,
    /// negative or longer than 292 years.
    static func nanoseconds(_ text: String) -> Int64? {
        // Go has no days.
        text.contains("d") ? nil : try? DurationSyntax.nanoseconds(text, roundsDown: true)
    }

    /// Nil if the value is valid for its kind; otherwise a description of the expected syntax.
    static func mismatch(_ text: String, _ kind: Flag.Kind) -> String? {
        switch kind {
        case .text: nil
        case .boolean: boolean(text) == nil ? "true or false" : nil
        case .unsigned: UInt64(text) == nil ? "a non-negative integer" : nil
        case .signed: Int64(text) == nil ? "an integer" : nil
        case .duration: nanoseconds(text) == nil ? "a duration such as 100ms or 1h30m" : nil
        case .urls: nil  // validated later, with etcd's error messages
        case .oneOf(let words):
            words.contains(text) ? nil : "one of " + words.joined(separator: ", ")
        }
    }
}
