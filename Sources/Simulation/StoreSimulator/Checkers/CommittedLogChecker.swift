import Raft
import SimulationKit

/// Checks that all machines commit identical entries. The first machine to apply an index defines
/// its entry.
struct CommittedLogChecker {
    static let name = "committed prefixes equal"
    /// The committed log, starting at index 1.
    private(set) var entries: [Entry]
    /// An upper bound on the term in which each entry was committed: the term of the node that
    /// applied it first. Never decreases.
    private var terms: [Term]

    /// `first` holds the entries that all machines start with.
    init(_ first: [Entry] = []) {
        entries = first
        terms = first.map(\.term)
    }

    /// The last index that any machine has applied.
    var lastIndex: LogIndex {
        LogIndex(rawValue: UInt64(entries.count))
    }

    /// Records that a machine applied an entry while its node was in `term`.
    mutating func note(
        _ entry: Entry,
        appliedBy machine: String,
        in term: Term
    ) -> Violation? {
        if entry.index == lastIndex + 1 {
            entries.append(entry)
            terms.append(max(term, terms.last ?? .zero))
            return nil
        }
        guard entry.index <= lastIndex, entry.index > .zero else {
            return Violation(
                Self.name,
                "\(machine) applied index \(entry.index), but the commit index is \(lastIndex)"
            )
        }
        let known = entries[Int(entry.index.rawValue) - 1]
        if known == entry { return nil }
        return Violation(
            Self.name,
            """
            at index \(entry.index) \(machine) applied \(entry.kind) of term \(entry.term), \
            \(entry.data.count) bytes; others applied \(known.kind) of term \(known.term), \
            \(known.data.count) bytes
            """
        )
    }

    /// Checks leader completeness: a new leader's log has every entry committed in earlier terms.
    /// Later terms are excluded, since the node may not know of them yet.
    func check(
        leader: String,
        of leaderTerm: Term,
        lastIndex end: LogIndex,
        term: (LogIndex) -> Term?
    ) -> Violation? {
        guard let position = terms.lastIndex(where: { $0 < leaderTerm }) else { return nil }
        let last = entries[position]
        guard end >= last.index else {
            return Violation(
                Self.name,
                "\(leader) leads term \(leaderTerm) with a log that ends at \(end), but index"
                    + " \(last.index) was committed in an earlier term"
            )
        }
        // A nil term means compacted, and only applied entries are compacted.
        guard let own = term(last.index), own != last.term else { return nil }
        return Violation(
            Self.name,
            "\(leader) leads term \(leaderTerm) with an entry of term \(own) at \(last.index),"
                + " where one of term \(last.term) is committed"
        )
    }
}
