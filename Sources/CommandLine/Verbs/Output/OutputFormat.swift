import ArgumentParser
package import ClusterAPI

/// How a command prints resources. All formats show the same values.
package enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    /// One row per item, with the main columns.
    case table
    /// More columns.
    case wide
    case json
    case yaml
    /// `etcdcluster/NAME`, for other commands.
    case name
}

package struct OutputOptions: ParsableArguments {
    package init() {}

    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    package var format = OutputFormat.table

    @Flag(help: "Do not print the header row of a table.")
    package var noHeaders = false

    package func text<Item: Printable>(of items: [Item], asList: Bool, namespaces: Bool = false)
        -> String
    {
        let text = format.text(of: items, asList: asList, namespaces: namespaces)
        return format.isTable && noHeaders ? String(text.drop { $0 != "\n" }.dropFirst()) : text
    }
}

/// An item whose NAME column includes its kind, for output with several kinds.
package struct KindPrefixed<Item: Printable>: Printable {
    let item: Item

    package init(item: Item) { self.item = item }

    package static func headings(wide: Bool) -> [String] { Item.headings(wide: wide) }

    package func cells(wide: Bool) -> [String] {
        var cells = item.cells(wide: wide)
        if Item.headings(wide: wide).first == "NAME" { cells[0] = reference }
        return cells
    }

    package var namespace: String { item.namespace }
    package var reference: String { item.reference }
    package var tree: FieldTree { item.tree }
}

/// Something that `get` can print.
package protocol Printable {
    static func headings(wide: Bool) -> [String]
    func cells(wide: Bool) -> [String]
    var namespace: String { get }
    /// `etcdcluster/quickstart`.
    var reference: String { get }
    var tree: FieldTree { get }
}

extension OutputFormat {
    /// Whether the format is meant for people rather than scripts.
    package var isTable: Bool { self == .table || self == .wide }

    /// The items as text that ends with a newline. As in kubectl, an item requested by name is
    /// printed by itself, and several as a list.
    ///
    /// - Parameter namespaces: Adds a NAMESPACE column, for lists that span namespaces.
    package func text<Item: Printable>(of items: [Item], asList: Bool, namespaces: Bool = false)
        -> String
    {
        switch self {
        case .table, .wide:
            let isWide = self == .wide
            var table = Table((namespaces ? ["NAMESPACE"] : []) + Item.headings(wide: isWide))
            for item in items {
                table.add((namespaces ? [item.namespace] : []) + item.cells(wide: isWide))
            }
            return table.text
        case .name: return items.map { $0.reference + "\n" }.joined()
        case .json, .yaml: return document(of: items.map(\.tree), asList: asList)
        }
    }

    /// YAML for `.yaml`, otherwise JSON.
    package func document(of trees: [FieldTree], asList: Bool) -> String {
        let items = FieldTree(.list(trees))
        let list = FieldTree.map(["apiVersion": "v1", "kind": "List", "items": items])
        let root = asList || trees.isEmpty ? list : trees[0]
        return self == .yaml ? root.yaml : root.json + "\n"
    }
}
