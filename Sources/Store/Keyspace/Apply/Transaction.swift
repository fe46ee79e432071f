/// The key changes of one log entry. They create at most one new revision.
struct Transaction {
    /// The revision before the transaction.
    let base: Int64
    /// Whether it stops before a read that could wait for the disk, and for which versions it has.
    let mayPause: Bool
    var awaited: [Revision] = []
    /// The bytes of the ranges and deleted values in its response, including those left out.
    var responseBytes = 0
    private(set) var changes: [Change] = []

    init(base: Int64, mayPause: Bool) {
        self.base = base
        self.mayPause = mayPause
    }

    var next: Revision { Revision(main: base + 1, sub: Int64(changes.count)) }

    /// The newest revision visible to reads within the transaction.
    var current: Int64 { changes.isEmpty ? base : base + 1 }

    mutating func add(_ change: Change) {
        changes.append(change)
    }
}
