import ClusterAPI

/// A borderless table with three spaces between columns, readable by people and by `cut` or `awk`.
package struct Table {
    private static let gap = 3
    /// The minimum width to which the last column is wrapped.
    private static let leastWidth = 24

    /// The rows since the last `take`.
    private var rows: [[String]]
    private var widths: [Int]

    package init(_ headings: [String]) {
        rows = [headings]
        widths = headings.map(\.count)
    }

    /// An empty cell is shown as `-`, so that every row has as many words as there are columns.
    package mutating func add(_ cells: [String]) {
        let cells = cells.map { $0.isEmpty ? "-" : $0.escapingControls() }
        widths = zip(widths, cells).map { max($0, $1.count) }
        rows.append(cells)
    }

    /// Lines with a newline after each; the last column is not padded.
    package var text: String { text(within: nil) }

    /// Like `text`, but wraps the last column to fit `width` where possible.
    package func text(within width: Int?) -> String {
        rows.map { row in
            var line = ""
            for (column, cell) in row.dropLast().enumerated() {
                line += cell
                line += String(repeating: " ", count: widths[column] - cell.count + Table.gap)
            }
            let last = row.last ?? ""
            guard let width else { return line + last + "\n" }
            let room = max(width - line.count, Table.leastWidth)
            let indent = String(repeating: " ", count: line.count)
            return line + wrapped(last, to: room).joined(separator: "\n\(indent)") + "\n"
        }.joined()
    }

    /// Like `text`, but wraps the widest columns to fit `width`, as far as their words allow.
    package func text(fitting width: Int) -> String {
        var fitted = self
        let least = widths.indices.map { column in
            rows.flatMap { $0[column].split(separator: " ") }.map(\.count).max() ?? 0
        }
        while fitted.widths.reduce(0, +) + Table.gap * (widths.count - 1) > width {
            let shrinkable = widths.indices.filter { fitted.widths[$0] > least[$0] }
            guard let widest = shrinkable.max(by: { fitted.widths[$0] < fitted.widths[$1] })
            else { break }
            fitted.widths[widest] -= 1
        }
        let limits = fitted.widths
        fitted.rows = rows.flatMap { row -> [[String]] in
            let cells = zip(row, limits).map { wrapped($0, to: $1) }
            let height = cells.map(\.count).max() ?? 0
            return (0..<height).map { line in cells.map { line < $0.count ? $0[line] : "" } }
        }
        return fitted.text
    }

    /// Removes and returns the rows added since the last call, for streaming output. Columns never
    /// shrink, so later rows line up with earlier ones.
    package mutating func take() -> String {
        defer { rows = [] }
        return text
    }
}

/// Wraps text between words. A word longer than `width` gets its own line.
func wrapped(_ text: String, to width: Int) -> [String] {
    var lines: [String] = []
    for word in text.split(separator: " ", omittingEmptySubsequences: false) {
        if let last = lines.last, last.count + 1 + word.count <= width {
            lines[lines.count - 1] = "\(last) \(word)"
        } else {
            lines.append(String(word))
        }
    }
    return lines
}
