/// Formats a stream of resources, as kubectl's `--watch` does: rows under a single header, or one
/// document per item.
package struct PrintStream<Item: Printable> {
    private let format: OutputFormat
    private let namespaces: Bool
    private var table: Table
    private var isFirst = true

    /// - Parameter namespaces: Adds a NAMESPACE column.
    package init(_ format: OutputFormat, namespaces: Bool = false, noHeaders: Bool = false) {
        self.format = format
        self.namespaces = namespaces
        table = Table(
            (namespaces ? ["NAMESPACE"] : []) + Item.headings(wide: format == .wide)
        )
        if noHeaders { _ = table.take() }
    }

    /// The text for the next items; empty if there are none.
    package mutating func text(of items: [Item]) -> String {
        guard !items.isEmpty else { return "" }
        switch format {
        case .table, .wide:
            for item in items {
                table.add((namespaces ? [item.namespace] : []) + item.cells(wide: format == .wide))
            }
            return table.take()
        case .name: return items.map { $0.reference + "\n" }.joined()
        case .json: return items.map { $0.tree.json + "\n" }.joined()
        case .yaml:
            let documents = items.map(\.tree.yaml).joined(separator: "---\n")
            defer { isFirst = false }
            return isFirst ? documents : "---\n" + documents
        }
    }
}
