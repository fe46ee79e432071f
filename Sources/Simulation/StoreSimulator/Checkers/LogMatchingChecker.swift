import Raft
import SimulationKit

/// Checks Raft's log matching property: an index and term always identify the same entry, preceded
/// by an entry of the same term in every log.
struct LogMatchingChecker {
    static let name = "logs match"
    private struct EntryID: Hashable {
        let index: LogIndex
        let term: Term
    }
    private struct Content {
        let entry: Entry
        let previousTerm: Term?
    }
    private var contents: [EntryID: Content] = [:]

    /// Records entries that a machine writes. `previousTerm` is the preceding entry's term, if
    /// known.
    mutating func note(
        _ entries: [Entry],
        after previousTerm: Term?,
        by machine: String
    ) -> Violation? {
        var previous = previousTerm
        for entry in entries {
            if let violation = note(entry, after: previous, machine) { return violation }
            previous = entry.term
        }
        return nil
    }

    private mutating func note(
        _ entry: Entry,
        after previous: Term?,
        _ machine: String
    ) -> Violation? {
        let place = EntryID(index: entry.index, term: entry.term)
        guard let known = contents[place] else {
            contents[place] = Content(entry: entry, previousTerm: previous)
            return nil
        }
        let before = "\(machine) wrote entry \(entry.index) of term \(entry.term)"
        if known.entry != entry {
            return Violation(Self.name, before + ", which differs from another member's")
        }
        guard let previous, let other = known.previousTerm else {
            if known.previousTerm == nil {
                contents[place] = Content(entry: entry, previousTerm: previous)
            }
            return nil
        }
        if previous == other { return nil }
        return Violation(
            Self.name,
            before + " after an entry of term \(previous); in another log it follows term \(other)"
        )
    }
}
