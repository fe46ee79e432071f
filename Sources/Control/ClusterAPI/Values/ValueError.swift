package struct ValueError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Describes valid values, to follow the word "expected" in a message.
    package let expected: String
    /// A suffix for the message, such as `; did you mean "embedded"?`. May be empty.
    package var hint = ""
    /// Describes the invalid element, if the value is a list.
    var element: String?

    package var description: String { "expected \(expected)" }
}
