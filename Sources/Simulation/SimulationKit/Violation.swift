/// A broken invariant, reported by a checker.
package struct Violation: Error, Hashable, Sendable, CustomStringConvertible {
    /// The checker's name, such as `one leader per term`. The shrinker matches violations by it.
    package let checker: String
    /// The details, in one or more lines.
    package let text: String

    package init(_ checker: String, _ text: String) {
        self.checker = checker
        self.text = text
    }

    package var description: String {
        "\(checker): \(text)"
    }
}
