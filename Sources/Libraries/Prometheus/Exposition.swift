/// Writes Prometheus's text format
/// (https://prometheus.io/docs/instrumenting/exposition_formats/).
package struct Exposition {
    package enum Kind: String, Sendable {
        case counter
        case gauge
        case histogram
    }

    /// Names and values, in the order in which they are written.
    package typealias Labels = [(String, String)]

    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package private(set) var text = ""
    private var family = ""

    package init() {}

    /// Starts a family, to which `add` then adds samples. `help` is one line without backslashes.
    package mutating func begin(_ name: String, _ kind: Kind, _ help: String) {
        family = name
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }

    package mutating func add(_ value: some BinaryInteger, _ labels: Labels = []) {
        write("", labels, String(value))
    }

    package mutating func add(seconds: Double, _ labels: Labels = []) {
        write("", labels, Self.number(seconds))
    }

    package mutating func add(histogram: Histogram, _ labels: Labels = []) {
        let bounds = histogram.bounds.map(Self.bound) + ["+Inf"]
        var total: UInt64 = 0
        for (bound, count) in zip(bounds, histogram.counts) {
            total += count
            write("_bucket", labels + [("le", bound)], String(total))
        }
        write("_sum", labels, Self.number(histogram.sum))
        write("_count", labels, String(total))
    }

    // MARK: Families with one sample

    package mutating func counter(_ name: String, _ value: some BinaryInteger, _ help: String) {
        begin(name, .counter, help)
        add(value)
    }

    package mutating func gauge(_ name: String, _ value: some BinaryInteger, _ help: String) {
        begin(name, .gauge, help)
        add(value)
    }

    /// A gauge that is 1 or 0.
    package mutating func flag(_ name: String, _ isSet: Bool, _ help: String) {
        let value: Int = isSet ? 1 : 0
        gauge(name, value, help)
    }

    package mutating func histogram(_ name: String, _ value: Histogram, _ help: String) {
        begin(name, .histogram, help)
        add(histogram: value)
    }

    // MARK: Encoding

    private mutating func write(_ suffix: String, _ labels: Labels, _ value: String) {
        text += family
        text += suffix
        for (position, label) in labels.enumerated() {
            text += position == 0 ? "{" : ","
            text += "\(label.0)=\"\(Self.escaped(label.1))\""
        }
        text += labels.isEmpty ? " " : "} "
        text += value
        text += "\n"
    }

    /// Whole numbers have no fraction, as in Go's client: queries compare `le` as text.
    private static func number(_ value: Double) -> String {
        guard let whole = Int64(exactly: value) else { return value.description }
        return String(whole)
    }

    /// Go's client writes whole bounds from a million on with an exponent: `1.048576e+06`.
    private static func bound(_ value: Double) -> String {
        guard value >= 1e6, let whole = Int64(exactly: value) else { return number(value) }
        let digits = String(whole)
        var fraction = digits.dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        let exponent = String(100 + digits.count - 1).dropFirst()
        return "\(digits.prefix(1))\(fraction.isEmpty ? "" : ".")\(fraction)e+\(exponent)"
    }

    private static func escaped(_ value: String) -> String {
        let special = "\\\"\n".utf8
        guard value.utf8.contains(where: { special.contains($0) }) else { return value }
        var result = ""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
