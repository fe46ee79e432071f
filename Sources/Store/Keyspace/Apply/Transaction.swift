internal import EtcdProto

/// The key changes of one log entry. They create at most one new revision.
struct Transaction {
    /// The revision before the transaction.
    let base: Int64
    /// Whether it stops before a read that could wait for the disk, and for which versions it has.
    let mayPause: Bool
    var awaited: [Revision] = []
    /// The most bytes of records that its response may hold, and those that it does.
    private let mostHeldBytes: Int
    private var heldBytes = 0
    /// Records were left out of the response, which must not be sent.
    var isResponseCut = false
    private(set) var changes: [Change] = []

    init(base: Int64, mayPause: Bool, mostHeldBytes: Int = .max) {
        self.base = base
        self.mayPause = mayPause
        self.mostHeldBytes = mostHeldBytes
    }

    var next: Revision { Revision(main: base + 1, sub: Int64(changes.count)) }

    /// The newest revision visible to reads within the transaction.
    var current: Int64 { changes.isEmpty ? base : base + 1 }

    /// Every record of a response passes here. Returns nil once the response is too large.
    mutating func hold(_ record: Record) -> KeyValue? {
        heldBytes += record.bytes.count + MemoryLayout<KeyValue>.stride
        if heldBytes > mostHeldBytes { isResponseCut = true }
        return isResponseCut ? nil : record.keyValue
    }

    mutating func hold(_ rows: RangeRows) -> RangeResponse {
        var response = RangeResponse()
        response.header.revision = rows.revision
        (response.count, response.more) = (rows.count, rows.more)
        response.kvs = rows.records.compactMap { hold($0) }
        return response
    }

    mutating func add(_ change: Change) {
        changes.append(change)
    }
}
