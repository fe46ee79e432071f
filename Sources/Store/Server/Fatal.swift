/// An error that stops the member from starting or continuing: a one-line message for users and an
/// exit code for the operator.
package struct Fatal: Error, Hashable, Sendable, CustomStringConvertible {
    package let code: ExitCode
    package let what: String
    package let remedy: String

    package init(_ code: ExitCode, _ what: String, remedy: String) {
        self.code = code
        self.what = what
        self.remedy = remedy
    }

    package var description: String {
        "\(what): \(remedy)"
    }
}
