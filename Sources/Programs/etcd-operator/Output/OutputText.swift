import ClusterAPI

/// A string literal whose interpolated values are escaped, so that only the literal itself can
/// start a new line.
///
/// `Terminal.write` takes literals as this type. To include a value that has several lines, pass
/// it a `String` instead, such as `heading + lines`.
struct OutputText: ExpressibleByStringInterpolation {
    struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var text = ""

        init(literalCapacity: Int, interpolationCount: Int) {}

        mutating func appendLiteral(_ literal: String) { text += literal }

        mutating func appendInterpolation<Value>(_ value: Value) {
            text += String(describing: value).escapingControls()
        }
    }

    let text: String

    init(stringLiteral text: String) { self.text = text }

    init(stringInterpolation: StringInterpolation) { text = stringInterpolation.text }
}
