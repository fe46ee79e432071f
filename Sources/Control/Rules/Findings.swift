import ClusterAPI
import ClusterModel

/// What earlier rules have found, for later rules and for the user.
package struct Findings {
    private(set) var notes: [Note] = []
    /// Members whose files and processes no later rule may touch, by name.
    private(set) var blocked: [String: Note] = [:]
    /// Members that must be replaced, by name: their data is lost or wrong.
    private(set) var losses: [String: (cause: MemberRemoval.Cause, why: String)] = [:]
    /// Names of members that were taken off the member list outside the operator.
    private(set) var removed: Set<String> = []
    /// Set while the members' data differs and no majority is known yet.
    var undecided: String?
    /// What to wait for if no rule has anything to do.
    private(set) var idleWait: Proposal?

    var lost: Set<String> { Set(losses.keys) }

    func has(_ reason: Reason) -> Bool { notes.contains { $0.reason == reason } }

    mutating func add(_ note: Note) {
        if !notes.contains(note) { notes.append(note) }
    }

    mutating func note(
        _ weight: Note.Weight,
        _ reason: Reason,
        _ message: String,
        member: String = ""
    ) {
        add(Note(weight, reason, message, member: member))
    }

    /// Appends a clause to the notes with these reasons, except the first `count` notes.
    mutating func amend(after count: Int, _ reasons: [Reason], with clause: String) {
        for index in notes.indices.dropFirst(count) where reasons.contains(notes[index].reason) {
            notes[index].message += "; \(clause)"
        }
    }

    mutating func noteUnappliedSpec(_ seen: Observation) {
        for note in seen.upkeepNotes { add(note) }
        guard let rejected = seen.rejected else { return }
        let message =
            "spec rejected, the last accepted spec stays in effect: \(Quotation(rejected))"
        note(.unmet, .specRejected, message)
    }

    /// Reports the cluster as degraded, and proposes to do nothing until a user acts.
    mutating func refuse(_ reason: Reason, _ message: String, remedy: Remedy? = nil) -> Proposal {
        var note = Note(.degraded, reason, message)
        note.remedy = remedy
        add(note)
        return .refuse(for: note)
    }

    /// Like `refuse`, with the advice in the plan's reason too.
    mutating func refuse(
        _ reason: Reason,
        _ what: String,
        advising remedy: Remedy?,
        _ seen: Observation
    ) -> Proposal {
        refuse(reason, seen.advised(what, remedy), remedy: remedy)
    }

    mutating func waitIfIdle(_ wait: Proposal) {
        idleWait = idleWait ?? wait
    }

    mutating func block(_ member: String, _ reason: Reason, _ message: String) {
        guard blocked[member] == nil else { return }
        let note = Note(.degraded, reason, message, member: member)
        blocked[member] = note
        add(note)
    }

    mutating func lose(_ member: String, _ cause: MemberRemoval.Cause, _ message: String) {
        losses[member] = (cause, message)
        block(member, cause.reason, message)
    }

    mutating func remove(_ member: String, _ message: String) {
        removed.insert(member)
        block(member, .memberRemoved, message)
    }

    /// The refusal for the first blocked member; nil if none is blocked.
    func blockedProposal(_ phase: Plan.Phase = .refused) -> Proposal? {
        blocked.min { $0.key < $1.key }.map { .refuse(for: $1, phase) }
    }
}
