import EtcdProto
import Keyspace

package enum WriteAuthor: Hashable, Sendable {
    case client(user: String, address: String)
    /// The leader, for a lease that has expired.
    case expiry
}

/// One operation that changed keys under a logged prefix. It never holds a value.
package struct LoggedWrite: Hashable, Sendable {
    package enum Operation: Hashable, Sendable {
        case put
        case delete
        /// `count` keys under the prefixes were deleted; `keys` lists the first `maxListedKeys`.
        case deleteRange(end: [UInt8], count: Int, keys: [[UInt8]])
        /// The key was deleted because its lease was revoked.
        case leaseEnd(Int64)
    }

    package let author: WriteAuthor
    package let operation: Operation
    package let key: [UInt8]
    package let revision: Int64
}

/// Selects the writes that this member logs: those that it proposed. Only the proposer knows a
/// write's author, and no write is logged twice, whatever version the other members run.
struct WriteLog {
    /// Sorted. None is a prefix of another.
    private var prefixes: [[UInt8]] = []
    /// By request ID. An author outlasts its request's timeout, since the write may still commit.
    private var authors: [UInt64: WriteAuthor] = [:]
    private var olderAuthors: [UInt64: WriteAuthor] = [:]

    private static let maxAuthors = 50_000
    private static let maxListedKeys = 100

    init(prefixes all: [[UInt8]]) {
        for prefix in all.sorted(by: { $0.precedes($1) })
        where !prefixes.contains(where: { prefix.starts(with: $0) }) {
            prefixes.append(prefix)
        }
    }

    var isEnabled: Bool { !prefixes.isEmpty }

    mutating func proposed(_ id: UInt64, by author: WriteAuthor) {
        if authors.count >= Self.maxAuthors { olderAuthors = exchange(&authors, with: [:]) }
        authors[id] = author
    }

    /// Whether `applied` will need the response.
    func awaits(_ request: LogRequest) -> Bool {
        isEnabled && (authors[request.id] ?? olderAuthors[request.id]) != nil
    }

    mutating func applied(_ request: LogRequest, _ outcome: Outcome) -> [LoggedWrite] {
        let id = request.id
        guard let author = authors.removeValue(forKey: id) ?? olderAuthors.removeValue(forKey: id),
            let revision = outcome.changes.first?.revision.main
        else { return [] }
        var writes: [LoggedWrite] = []
        var rest = outcome.changes[...]

        func add(_ operation: LoggedWrite.Operation, _ key: [UInt8]) {
            writes.append(
                LoggedWrite(author: author, operation: operation, key: key, revision: revision)
            )
        }
        func addPut(_ put: KeyRequest.Put) {
            rest = rest.dropFirst()
            if isLogged(put.key) { add(.put, Array(put.key)) }
        }
        func addDeletion(_ deletion: KeyRequest.Deletion, _ response: DeleteRangeResponse) {
            let runs = loggedRuns(in: rest.prefix(Int(response.deleted)))
            rest = rest.dropFirst(Int(response.deleted))
            let count = runs.reduce(0) { $0 + $1.count }
            guard count > 0 else { return }
            guard !deletion.rangeEnd.isEmpty else { return add(.delete, Array(deletion.key)) }
            let keys = Array(runs.joined().prefix(Self.maxListedKeys)).map(Self.key)
            let end = Array(deletion.rangeEnd)
            add(.deleteRange(end: end, count: count, keys: keys), Array(deletion.key))
        }
        func addBranch(_ txn: KeyRequest.Txn, _ response: TxnResponse) {
            for (operation, result) in zip(txn.branch(response.succeeded), response.responses) {
                switch operation {
                case .put(let put): addPut(put)
                case .delete(let range): addDeletion(range, result.responseDeleteRange)
                case .txn(let nested): addBranch(nested, result.responseTxn)
                case .range, .empty: break
                }
            }
        }

        switch (request.content, outcome.response) {
        case (.keys(.put(let put)), _): addPut(put)
        case (.keys(.delete(let range)), .deleteRange(let response)): addDeletion(range, response)
        case (.keys(.txn(let txn)), .txn(let response)): addBranch(txn, response)
        case (.other(let other), .leaseRevoke):
            let operation = LoggedWrite.Operation.leaseEnd(other.leaseRevoke.id)
            for change in loggedRuns(in: rest).joined() { add(operation, Self.key(of: change)) }
        default: break
        }
        return writes
    }

    private func isLogged(_ key: ArraySlice<UInt8>) -> Bool {
        prefixes.contains { key.starts(with: $0) }
    }

    /// The deletions under each prefix. They come in key order, and there may be millions.
    private func loggedRuns(in changes: ArraySlice<Change>) -> [ArraySlice<Change>] {
        prefixes.map { prefix in
            let rest = changes[Self.end(of: changes, while: { $0.precedes(prefix) })...]
            return rest[..<Self.end(of: rest, while: { $0.starts(with: prefix) })]
        }
    }

    private static func end(of changes: ArraySlice<Change>, while holds: ([UInt8]) -> Bool) -> Int {
        var (low, high) = (changes.startIndex, changes.endIndex)
        while low < high {
            let middle = (low + high) / 2
            if holds(key(of: changes[middle])) { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private static func key(of change: Change) -> [UInt8] {
        guard let record = Record(change.record) else { fatalError("cannot decode a change") }
        return Array(record.key)
    }
}
