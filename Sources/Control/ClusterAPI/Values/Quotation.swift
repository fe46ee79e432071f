/// Text that the operator did not write: a member's log line, a tool's output, a server's error, or
/// a part of a spec. It may hold a key or a secret.
///
/// A message shows it in curly quotation marks, which the operator uses for nothing else. They stay
/// with the text through status fields, events and other processes, so it can be withheld at the
/// edge however the message around it is worded.
package struct Quotation: Hashable, Sendable, CustomStringConvertible {
    private static let opening: Unicode.Scalar = "“"
    private static let closing: Unicode.Scalar = "”"

    /// For code that must recognize it. A message takes the quotation itself.
    package let text: String

    package init(_ text: some StringProtocol) {
        self.text = String(text)
    }

    package var isEmpty: Bool { text.isEmpty }

    package func contains(_ words: String) -> Bool { text.contains(words) }

    /// Marks within the text become single ones, so that it cannot end the quotation.
    package var description: String {
        var quoted = String.UnicodeScalarView([Self.opening])
        for scalar in text.unicodeScalars {
            quoted.append(scalar == Self.opening ? "‘" : scalar == Self.closing ? "’" : scalar)
        }
        quoted.append(Self.closing)
        return String(quoted)
    }

    /// The message with `mark` in place of each quotation, even one that was cut off at either end.
    package static func replacingAll(in message: String, with mark: String) -> String {
        var kept = ""
        var isQuoted = false
        // By scalar, because a combining mark would join the quotation mark before it.
        for scalar in message.unicodeScalars {
            switch scalar {
            case opening:
                if !isQuoted { kept += mark }
                isQuoted = true
            case closing:
                if !isQuoted { kept = mark }
                isQuoted = false
            default:
                if !isQuoted { kept.unicodeScalars.append(scalar) }
            }
        }
        return kept
    }
}
