import ClusterAPI

/// Markup. Only a literal in the source can contain tags: every interpolated string is redacted
/// and escaped, for element content and for attributes in double quotes.
package struct HTML: Sendable, ExpressibleByStringInterpolation {
    package typealias StringLiteralType = StaticString

    package struct StringInterpolation: StringInterpolationProtocol {
        package typealias StringLiteralType = StaticString

        fileprivate var source = ""

        package init(literalCapacity: Int, interpolationCount: Int) {
            source.reserveCapacity(literalCapacity)
        }

        package mutating func appendLiteral(_ literal: StaticString) {
            source += literal.description
        }

        package mutating func appendInterpolation(_ text: String) {
            // By scalar: a combining mark after `<` would make it another Character.
            for scalar in Redaction.apply(to: text).escapingControls().unicodeScalars {
                switch scalar {
                case "&": source += "&amp;"
                case "<": source += "&lt;"
                case ">": source += "&gt;"
                case "\"": source += "&quot;"
                case "'": source += "&#39;"
                default: source.unicodeScalars.append(scalar)
                }
            }
        }

        package mutating func appendInterpolation(_ number: some BinaryInteger) {
            source += String(number)
        }

        package mutating func appendInterpolation(_ markup: HTML) {
            source += markup.source
        }

        package mutating func appendInterpolation(_ parts: [HTML]) {
            for part in parts { source += part.source }
        }
    }

    package let source: String

    package init(stringLiteral literal: StaticString) {
        source = literal.description
    }

    package init(stringInterpolation: StringInterpolation) {
        source = stringInterpolation.source
    }
}
