/// The linearizability checks of a batch that reached no verdict. Such a seed passes, so a batch
/// with many of them proves little.
package struct UndecidedChecks: CustomStringConvertible {
    private let count: Int
    private let total: Int

    package init(_ count: Int, of total: Int) {
        self.count = count
        self.total = total
    }

    /// More than 5%. A small batch may have five by chance.
    package var areTooMany: Bool { count > max(5, total / 20) }

    package var description: String {
        "\(count) of \(total) linearizability checks reached no verdict"
    }
}
