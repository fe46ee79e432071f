import ClusterAPI

/// A string literal whose interpolated values are escaped, so that only the literal itself can
/// start a new line.
///
/// `Terminal.write` takes literals as this type. To include a value that has several lines, pass
/// it a `String` instead, such as `heading + lines`.
package struct OutputText: ExpressibleByStringInterpolation {
    package struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var text = ""

        package init(literalCapacity: Int, interpolationCount: Int) {}

        package mutating func appendLiteral(_ literal: String) { text += literal }

        package mutating func appendInterpolation<Value>(_ value: Value) {
            text += String(describing: value).escapingControls()
        }
    }

    package let text: String

    package init(stringLiteral text: String) { self.text = text }

    package init(stringInterpolation: StringInterpolation) { text = stringInterpolation.text }
}
