import SimulationKit

/// Checks that revisions never decrease: an operation that begins after another has returned sees
/// at least its revision, and a change gets a higher one. The same holds for each client's
/// responses, and for each member's across restarts.
struct RevisionChecker {
    static let name = "revisions never go back"
    /// The highest revision that any client has seen.
    private(set) var seen: Int64 = 0
    private var byClient: [Int64] = []
    private var byMachine: [Int64] = []

    /// Records a response. `floor` is the value of `seen` when the operation began.
    mutating func note(
        _ revision: Int64,
        isChange: Bool,
        begunAt floor: Int64,
        client: Int,
        machine: Int
    ) -> Violation? {
        defer { seen = max(seen, revision) }
        if isChange ? revision <= floor : revision < floor {
            return Violation(
                Self.name,
                (isChange ? "a write got" : "stale read: at")
                    + " revision \(revision), after \(floor) was seen"
            )
        }
        return Self.raise(&byClient, client, to: revision, isChange, "client \(client)")
            ?? Self.raise(&byMachine, machine, to: revision, isChange, "machine n\(machine + 1)")
    }

    /// Checks the order for one client or member. Overlapping operations may return out of order
    /// only to different clients from different members.
    private static func raise(
        _ marks: inout [Int64],
        _ position: Int,
        to revision: Int64,
        _ isChange: Bool,
        _ who: String
    ) -> Violation? {
        guard position >= 0 else { return nil }
        while marks.count <= position { marks.append(0) }
        if revision < marks[position] || (isChange && revision == marks[position]) {
            return Violation(name, "\(who): revision \(revision) after \(marks[position])")
        }
        marks[position] = revision
        return nil
    }
}
