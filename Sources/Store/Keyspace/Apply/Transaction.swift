/// The key changes of one log entry. They create at most one new revision.
struct Transaction {
    /// The revision before the transaction.
    let base: Int64
    private(set) var changes: [Change] = []

    var next: Revision { Revision(main: base + 1, sub: Int64(changes.count)) }

    /// The newest revision visible to reads within the transaction.
    var current: Int64 { changes.isEmpty ? base : base + 1 }

    mutating func add(_ change: Change) {
        changes.append(change)
    }
}
