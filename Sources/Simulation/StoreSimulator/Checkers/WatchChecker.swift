import Keyspace
import SimulationKit

/// Checks one watch from the client's side, across reconnections. It must deliver exactly the
/// history of its keys: in order, in whole revisions, with no duplicates or gaps, and with correct
/// progress notifications.
struct WatchChecker {
    static let name = "watches tell the history"
    static let endName = "watches catch up"

    let range: KeyRange
    let options: Watch.Options
    /// The watch's owner, for messages.
    let owner: String
    /// The next revision expected; all before it were delivered or compacted. 0 until the watch
    /// starts.
    private(set) var position: Int64
    /// The position in the reference history of the next change expected.
    private var row = 0
    private(set) var isBegun = false

    /// - Parameter start: The first revision to deliver; 0 means the next one after creation.
    init(_ range: KeyRange, _ options: Watch.Options, from start: Int64, owner: String) {
        self.range = range
        self.options = options
        self.owner = owner
        position = start
    }

    mutating func created(at revision: Int64, _ reference: ReferenceHistory) -> Violation? {
        if revision > reference.revision {
            return violation("was created at revision \(revision), which does not exist yet")
        }
        isBegun = true
        if position == 0 { position = revision + 1 }
        row = max(row, reference.position(of: position))
        return nil
    }

    /// Checks a cancellation because the next revision is compacted.
    mutating func compacted(at revision: Int64, _ reference: ReferenceHistory) -> Violation? {
        guard position < revision, revision <= reference.compacted else {
            return violation(
                "was wrongly canceled as compacted at \(revision)"
                    + " (last compaction in the log: \(reference.compacted))"
            )
        }
        position = revision
        row = reference.position(of: revision)
        return nil
    }

    mutating func progressed(to revision: Int64, _ reference: ReferenceHistory) -> Violation? {
        guard revision <= reference.revision else {
            return violation("received progress for revision \(revision), which does not exist yet")
        }
        guard revision >= position - 1 else {
            return violation("received progress for stale revision \(revision)")
        }
        defer { position = max(position, revision + 1) }
        return passOver(before: Revision(main: revision + 1), reference)
    }

    /// Checks events that arrived with `header` as their header revision.
    mutating func take(
        _ events: [WatchEvent],
        header: Int64,
        _ reference: ReferenceHistory
    ) -> Violation? {
        guard let last = events.last?.revision.main, last <= header, header <= reference.revision
        else {
            return violation(
                "received \(events.count) events that do not fit header revision \(header)"
            )
        }
        for event in events {
            if let found = take(event, reference) { return found }
        }
        position = last + 1
        // The last revision must be complete.
        return passOver(before: Revision(main: position), reference)
    }

    /// Checks that the watch has received everything by the end of the run.
    mutating func checkEnd(_ reference: ReferenceHistory) -> Violation? {
        isComplete(reference)
            ? nil : Violation(Self.endName, "\(self) missed \(text(of: row, reference))")
    }

    mutating func isComplete(_ reference: ReferenceHistory) -> Bool {
        while row < reference.rows.count, !wants(reference.rows[row]) { row += 1 }
        return row == reference.rows.count
    }

    // MARK: One event

    private mutating func take(_ event: WatchEvent, _ reference: ReferenceHistory) -> Violation? {
        if let found = passOver(before: event.revision, reference) { return found }
        guard row < reference.rows.count, reference.rows[row].revision == event.revision,
            wants(reference.rows[row])
        else { return violation("received an unexpected event at \(event.revision)") }
        let expected = reference.rows[row]
        let told = Record(event.keyValue)
        let isRight =
            expected.isTombstone
            ? event.isDeletion && told.map { Array($0.key) } == expected.key
                && told?.modRevision == expected.revision.main && told?.createRevision == 0
                && told?.value.isEmpty == true
            : !event.isDeletion && event.keyValue == expected.record
        guard isRight else { return violation("received a wrong event at \(event.revision)") }
        row += 1
        return checkPrevious(event, expected, reference)
    }

    /// Checks `prev_kv`: the key's value before the event's transaction, unless that is compacted.
    private func checkPrevious(
        _ event: WatchEvent,
        _ expected: ReferenceHistory.Row,
        _ reference: ReferenceHistory
    ) -> Violation? {
        var before = expected.previous.map { reference.rows[$0] }
        while let row = before, row.revision.main == expected.revision.main {
            before = row.previous.map { reference.rows[$0] }
        }
        let known = before.flatMap { $0.isTombstone ? nil : $0.record }
        guard options.contains(.previous), let known else {
            return event.previous == nil
                ? nil : violation("received an unexpected prev_kv at \(event.revision)")
        }
        if event.previous == known { return nil }
        if event.previous == nil, expected.revision.main - 1 < reference.compacted { return nil }
        return violation("received a wrong or missing prev_kv at \(event.revision)")
    }

    /// Skips the changes before `revision`, and reports any that the watch should have delivered.
    private mutating func passOver(before revision: Revision, _ reference: ReferenceHistory)
        -> Violation?
    {
        while row < reference.rows.count, reference.rows[row].revision < revision {
            if wants(reference.rows[row]) {
                return violation("missed \(text(of: row, reference))")
            }
            row += 1
        }
        return nil
    }

    private func wants(_ row: ReferenceHistory.Row) -> Bool {
        row.revision.main >= position && range.contains(row.key)
            && !options.contains(row.isTombstone ? .noDeletions : .noPuts)
    }

    private func violation(_ text: String) -> Violation {
        Violation(Self.name, "\(self) \(text)")
    }

    private func text(of row: Int, _ reference: ReferenceHistory) -> String {
        let row = reference.rows[row]
        let key = String(decoding: row.key, as: UTF8.self)
        return "\(row.isTombstone ? "the deletion" : "the put") of \(key) at \(row.revision)"
    }
}

extension WatchChecker: CustomStringConvertible {
    var description: String { "\(owner) (next revision \(position))" }
}
