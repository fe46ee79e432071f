import Keyspace
import Member
import SimulationKit

/// Checks the members' write logs, which cover all keys, against the committed log: a revision is
/// logged in full and at most once, and every acknowledged put is logged.
struct WriteLogChecker {
    private var logged: Set<Int64> = []
    /// The revisions of the puts acknowledged in the current turn.
    var acknowledged: [Int64] = []

    mutating func check(_ writes: [LoggedWrite], of name: String, _ reference: ReferenceHistory)
        -> Violation?
    {
        let byRevision = Dictionary(grouping: writes, by: \.revision)
        for (revision, writes) in byRevision.sorted(by: { $0.key < $1.key }) {
            guard logged.insert(revision).inserted else {
                return Violation(ReferenceHistory.name, "\(name) logged revision \(revision) again")
            }
            let rows = reference.rows[reference.position(of: revision)...]
                .prefix { $0.revision.main == revision }
            let told = writes.flatMap { write -> [(key: [UInt8], isTombstone: Bool)] in
                guard case .deleteRange(_, _, let keys) = write.operation else {
                    return [(write.key, write.operation != .put)]
                }
                return keys.map { ($0, true) }
            }
            if !rows.elementsEqual(told, by: { ($0.key, $0.isTombstone) == $1 }) {
                return Violation(
                    ReferenceHistory.name,
                    "\(name) logged other keys at revision \(revision)"
                )
            }
        }
        defer { acknowledged = [] }
        return acknowledged.first { !logged.contains($0) }.map {
            Violation(
                ReferenceHistory.name,
                "\(name) acknowledged revision \($0) without logging it"
            )
        }
    }
}
