import ClusterAPI

/// Withholds the text in a message that the operator did not write. Its own wording names no key,
/// value or secret.
package enum Redaction {
    package static let mark = "[withheld]"

    package static func apply(to text: String) -> String {
        Quotation.replacingAll(in: text, with: mark)
    }

    /// Also covers a spec error that is a whole message.
    package static func message(_ text: String, reason: String?) -> String {
        reason == "SpecRejected" ? "spec rejected: \(mark)" : text
    }
}
