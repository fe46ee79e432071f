import EtcdProto
import Keyspace

/// Converts the events of consecutive delta log segments back into `key` bucket rows.
struct DeltaRows {
    /// The TTL in seconds for a lease that expired before its own TTL could be read.
    static let shortestTTL: Int64 = 5

    /// The last revision that has been turned into rows.
    private(set) var reached: Int64
    private var sub: Int64 = 0
    private var rows = RecordValidator()

    init(after revision: Int64) {
        reached = revision
    }

    /// Passes on the rows after `reached` and up to `limit`, until `body` returns false.
    mutating func add(
        _ delta: Delta,
        upTo limit: Int64 = .max,
        _ body: (RecordKey, _ value: [UInt8]) -> Bool
    ) throws(BackendError) {
        guard delta.last > reached, reached < limit else { return }
        guard delta.first <= reached + 1 else {
            throw Self.corruption("revision \(reached + 1) is missing before \(delta.first)")
        }
        // A restore skipped these revisions. A segment with changes always has a timestamp.
        if delta.encodedEvents.isEmpty, delta.moments.isEmpty { reached = min(delta.last, limit) }
        let known = reached
        try delta.encodedEvents.forEachRecord { record, isDeletion throws(BackendError) in
            guard let fields = RecordFields(record) else {
                throw Self.corruption("a change after revision \(reached) cannot be decoded")
            }
            let main = fields.modRevision
            guard main > known else { return true }
            guard main <= limit else { return false }
            guard main == reached || main == reached + 1 else {
                throw Self.corruption("revision \(main) is out of sequence after \(reached)")
            }
            sub = main == reached ? sub + 1 : 0
            reached = main
            let row = RecordKey(Revision(main: main, sub: sub), isTombstone: isDeletion)
            let key = row.bytes
            let value: [UInt8] =
                isDeletion
                ? Record.tombstone(of: [UInt8](copying: record.extracting(fields.key)))
                : [UInt8](copying: record)
            if let refusal = rows.refusal(key.span, value.span) {
                throw Self.corruption(refusal.description)
            }
            return body(row, value)
        }
    }

    /// The leases that a segment attaches keys to. Sorted, so that a standby's copies stay alike.
    static func leases(of delta: Delta) -> [Lease] {
        let terms = Dictionary(delta.leases.map { ($0.id, $0.ttl) }) { first, _ in first }
        var used: Set<Int64> = []
        delta.encodedEvents.forEachRecord { record, _ in
            if let lease = RecordFields(record)?.lease, lease != 0 { used.insert(lease) }
            return true
        }
        return used.sorted().map { id in
            Lease(id: LeaseID(id), grantedTTL: terms[id] ?? shortestTTL)
        }
    }

    static func corruption(_ what: String) -> BackendError {
        BackendError(kind: .corrupted, operation: "replay delta log", path: "", detail: what)
    }
}
