/// An error or warning about a resource's manifest.
package struct SpecProblem: Error, Hashable, Sendable {
    package enum Severity: String, Hashable, Sendable {
        /// The resource cannot be accepted.
        case error
        /// The resource is accepted, but is probably not what was intended.
        case warning
    }

    package let severity: Severity
    /// The field, such as `spec.replicas`; empty for the resource as a whole.
    package let path: String
    /// What was found, what was expected, and what to do.
    package let message: String
    package let mark: SourceMark?

    package init(severity: Severity, path: String, message: String, mark: SourceMark?) {
        self.severity = severity
        self.path = path
        self.message = message
        self.mark = mark
    }

    /// `quickstart.yaml:6:13: error: spec.replicas: expected ..., found ...`
    package func described(in file: String?) -> String {
        var place = file ?? ""
        if let mark { place += (place.isEmpty ? "" : ":") + mark.description }
        let subject = path.isEmpty ? "" : "\(path): "
        if !place.isEmpty { place += ": " }
        return "\(place)\(severity.rawValue): \(subject)\(message)".escapingControls()
    }
}

extension SpecProblem: CustomStringConvertible {
    package var description: String { described(in: nil) }
}
