import ClusterAPI

/// Lays out human-readable descriptions: values next to their names, tables below headings, and
/// lines wrapped to the terminal width.
package struct Layout {
    private static let column = 14

    /// The terminal width; nil disables wrapping.
    package let width: Int?

    package init(width: Int?) { self.width = width }

    /// `Name:         value`, with a hanging indent when wrapped.
    package func pair(_ name: String, _ value: String) -> String {
        let text = value.escapingControls()
        return pair(name, width.map { wrapped(text, to: max(20, $0 - Layout.column)) } ?? [text])
    }

    /// A name with one value per line.
    package func pair(_ name: String, _ values: [String]) -> String {
        let label = "\(name.escapingControls()):"
        let gap = String(repeating: " ", count: max(1, Layout.column - label.count))
        let indent = String(repeating: " ", count: Layout.column)
        let text = values.map { $0.escapingControls() }.joined(separator: "\n\(indent)")
        return label + gap + (text.isEmpty ? "-" : text) + "\n"
    }

    /// A heading and, indented below it, lines that end with a newline.
    package func section(_ title: String, _ text: String) -> String {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        return "\(title.escapingControls()):\n" + lines.map { "  \($0)\n" }.joined()
    }

    package func section(_ title: String, _ table: Table) -> String {
        section(title, table.text(within: inner.width))
    }

    /// The layout for the indented content of a section.
    package var inner: Layout { Layout(width: width.map { $0 - 2 }) }
}
