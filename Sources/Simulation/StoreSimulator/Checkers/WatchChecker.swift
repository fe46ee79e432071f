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

    /// Checks the response that the watch was created at this revision.
    mutating func created(at revision: Int64, _ chronicle: ReferenceHistory) -> Violation? {
        if revision > chronicle.revision {
            return violation("was created at revision \(revision), which does not exist yet")
        }
        isBegun = true
        if position == 0 { position = revision + 1 }
        row = max(row, chronicle.position(of: position))
        return nil
    }

    /// Checks a cancellation because the next revision is compacted.
    mutating func compacted(at revision: Int64, _ chronicle: ReferenceHistory) -> Violation? {
        guard position < revision, revision <= chronicle.compacted else {
            return violation(
                "was wrongly canceled as compacted at \(revision)"
                    + " (last compaction in the log: \(chronicle.compacted))"
            )
        }
        position = revision
        row = chronicle.position(of: revision)
        return nil
    }

    /// Checks a progress notification for this revision.
    mutating func progressed(to revision: Int64, _ chronicle: ReferenceHistory) -> Violation? {
        guard revision <= chronicle.revision else {
            return violation("received progress for revision \(revision), which does not exist yet")
        }
        guard revision >= position - 1 else {
            return violation("received progress for stale revision \(revision)")
        }
        defer { position = max(position, revision + 1) }
        return passOver(before: Revision(main: revision + 1), chronicle)
    }

    /// Checks events that arrived with `header` as their header revision.
    mutating func take(
        _ events: [WatchEvent],
        header: Int64,
        _ chronicle: ReferenceHistory
    ) -> Violation? {
        guard let last = events.last?.revision.main, last <= header, header <= chronicle.revision
        else {
            return violation(
                "received \(events.count) events that do not fit header revision \(header)"
            )
        }
        for event in events {
            if let found = take(event, chronicle) { return found }
        }
        position = last + 1
        // The last revision must be complete.
        return passOver(before: Revision(main: position), chronicle)
    }

    /// Checks that the watch has received everything by the end of the run.
    mutating func checkEnd(_ chronicle: ReferenceHistory) -> Violation? {
        isComplete(chronicle)
            ? nil : Violation(Self.endName, "\(self) missed \(text(of: row, chronicle))")
    }

    mutating func isComplete(_ chronicle: ReferenceHistory) -> Bool {
        while row < chronicle.rows.count, !wants(chronicle.rows[row]) { row += 1 }
        return row == chronicle.rows.count
    }

    // MARK: One event

    private mutating func take(_ event: WatchEvent, _ chronicle: ReferenceHistory) -> Violation? {
        if let found = passOver(before: event.revision, chronicle) { return found }
        guard row < chronicle.rows.count, chronicle.rows[row].revision == event.revision,
            wants(chronicle.rows[row])
        else { return violation("received an unexpected event at \(event.revision)") }
        let expected = chronicle.rows[row]
        let told = Record(event.keyValue)
        let isRight =
            expected.isTombstone
            ? event.isDeletion && told.map { Array($0.key) } == expected.key
                && told?.modRevision == expected.revision.main && told?.createRevision == 0
                && told?.value.isEmpty == true
            : !event.isDeletion && event.keyValue == expected.record
        guard isRight else { return violation("received a wrong event at \(event.revision)") }
        row += 1
        return checkPrevious(event, expected, chronicle)
    }

    /// Checks `prev_kv`: the key's value before the event's transaction, unless that is compacted.
    private func checkPrevious(
        _ event: WatchEvent,
        _ expected: ReferenceHistory.Row,
        _ chronicle: ReferenceHistory
    ) -> Violation? {
        var before = expected.previous.map { chronicle.rows[$0] }
        while let row = before, row.revision.main == expected.revision.main {
            before = row.previous.map { chronicle.rows[$0] }
        }
        let known = before.flatMap { $0.isTombstone ? nil : $0.record }
        guard options.contains(.previous), let known else {
            return event.previous == nil
                ? nil : violation("received an unexpected prev_kv at \(event.revision)")
        }
        if event.previous == known { return nil }
        if event.previous == nil, expected.revision.main - 1 < chronicle.compacted { return nil }
        return violation("received a wrong or missing prev_kv at \(event.revision)")
    }

    /// Skips the changes before `revision`, and reports any that the watch should have delivered.
    private mutating func passOver(before revision: Revision, _ chronicle: ReferenceHistory)
        -> Violation?
    {
        while row < chronicle.rows.count, chronicle.rows[row].revision < revision {
            if wants(chronicle.rows[row]) {
                return violation("missed \(text(of: row, chronicle))")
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

    private func text(of row: Int, _ chronicle: ReferenceHistory) -> String {
        let row = chronicle.rows[row]
        let key = String(decoding: row.key, as: UTF8.self)
        return "\(row.isTombstone ? "the deletion" : "the put") of \(key) at \(row.revision)"
    }
}

extension WatchChecker: CustomStringConvertible {
    var description: String { "\(owner) (next revision \(position))" }
}
