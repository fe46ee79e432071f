/// Why a part of the log cannot be read or changed.
package enum LogError: Error, Hashable, Sendable {
    /// The index lies before the first entry that is kept.
    case compacted
    /// The index is after the last entry.
    case unavailable
    /// The snapshot is not newer than the current one.
    case snapshotOutOfDate
}

/// Consecutive entries of one term, which begin after the previous run.
package struct TermRun: Hashable, Sendable {
    package var last: LogIndex
    package let term: Term

    package init(last: LogIndex, term: Term) {
        self.last = last
        self.term = term
    }
}

/// Raft's in-memory storage, like etcd's `MemoryStorage`: the uncompacted entries, the latest
/// snapshot metadata and the hard state. The node's owner appends the entries from each `Ready` or
/// storage message.
///
/// After compacting to 10, `firstIndex` is 11 and the term of entry 10 is still known. After
/// evicting up to 20, entries 11 to 20 are still in the log, but only the owner's disk has more
/// than their terms.
///
/// Owned by one event loop. It is a class because the node reads what its owner writes.
package final class MemoryLog {
    /// The latest snapshot, sent to followers that need compacted entries. Its index may be on
    /// either side of the compacted index, and is 0 if there is no snapshot.
    package var snapshot: Snapshot
    /// The last durable one; read by a node only when it starts.
    package var hardState: HardState

    private var compactedIndex: LogIndex
    private var compactedTerm: Term
    /// The terms of the entries in `firstIndex..<firstInMemory`.
    private var evicted: [TermRun] = []
    /// The index before the first of `entries`.
    private var offset: LogIndex
    private var entries: [Entry] = []

    /// Creates a log that starts after `snapshot`, or at index 1 without one.
    package init(snapshot: Snapshot = Snapshot(), hardState: HardState = HardState()) {
        self.snapshot = snapshot
        self.hardState = hardState
        compactedIndex = snapshot.index
        compactedTerm = snapshot.term
        offset = snapshot.index
    }

    /// The index of the first retained entry; `lastIndex + 1` if there is none.
    package var firstIndex: LogIndex { compactedIndex + 1 }

    /// The index of the first entry that is neither compacted nor evicted.
    package var firstInMemory: LogIndex { offset + 1 }

    /// The last index, compacted or not; 0 for an empty log.
    package var lastIndex: LogIndex { offset + UInt64(entries.count) }

    /// The term of the entry at `index`, which may be the last compacted entry.
    package func term(at index: LogIndex) throws(LogError) -> Term {
        if index == compactedIndex { return compactedTerm }
        if index < compactedIndex { throw .compacted }
        if index > lastIndex { throw .unavailable }
        if index <= offset, let run = evicted.first(where: { index <= $0.last }) { return run.term }
        return entries[position(of: index)].term
    }

    /// The terms of the evicted entries from `index` on.
    package func evictedTerms(from index: LogIndex) -> [TermRun] {
        evicted.filter { index <= $0.last }
    }

    /// The entries in `from..<to`, as many as fit into `maxSize` encoded bytes, but at least one.
    /// Evicted entries count as compacted.
    package func entries(
        from: LogIndex,
        to: LogIndex,
        maxSize: Int = .max
    ) throws(LogError) -> [Entry] {
        invariant(from <= to, "invalid entry range \(from)..<\(to)")
        if from <= offset { throw .compacted }
        if to > lastIndex + 1 { throw .unavailable }
        let wanted = entries[position(of: from)..<position(of: to)]
        return Array(wanted.prefix(encodedWithin: maxSize))
    }

    /// Appends entries, overwriting any from their first index on. Skips those already compacted.
    package func append(_ new: [Entry]) {
        guard let first = new.first, let last = new.last else { return }
        if last.index < firstInMemory { return }
        invariant(
            first.index <= lastIndex + 1,
            "appending at \(first.index) leaves a gap after \(lastIndex)"
        )
        let fresh = new.drop { $0.index < firstInMemory }
        let start = position(of: max(first.index, firstInMemory))
        if start < entries.count { entries.removeSubrange(start...) }
        entries.append(contentsOf: fresh)
        invariant(lastIndex == last.index, "appended entries are not consecutive")
    }

    /// Forgets the entries up to and including `index`, which the state machine must have applied;
    /// its term stays known.
    package func compact(to index: LogIndex) throws(LogError) {
        if index <= compactedIndex { throw .compacted }
        if index > lastIndex { throw .unavailable }
        compactedTerm = try term(at: index)
        evict(to: index)
        evicted.removeAll { $0.last <= index }
        compactedIndex = index
    }

    /// Frees the entries up to and including `index`, which must be applied and on disk. A leader
    /// asks for them with an `EntryRequest`.
    package func evict(to index: LogIndex) {
        guard index > offset else { return }
        invariant(index <= lastIndex, "cannot evict to \(index): the last index is \(lastIndex)")
        let count = position(of: index) + 1
        for at in 0..<count where at + 1 == count || entries[at + 1].term != entries[at].term {
            extendEvicted(TermRun(last: entries[at].index, term: entries[at].term))
        }
        entries.removeFirst(count)
    }

    /// Appends applied entries that stay on disk. For startup, before any others are appended.
    package func appendEvicted(_ run: TermRun) {
        invariant(entries.isEmpty && run.last > offset, "evicted entries do not continue the log")
        extendEvicted(run)
    }

    private func extendEvicted(_ run: TermRun) {
        if evicted.last?.term == run.term { evicted.removeLast() }
        evicted.append(run)
        offset = run.last
    }

    /// Replaces the whole log with a snapshot from the leader.
    package func apply(_ snapshot: Snapshot) throws(LogError) {
        if snapshot.index <= self.snapshot.index { throw .snapshotOutOfDate }
        self.snapshot = snapshot
        compactedIndex = snapshot.index
        compactedTerm = snapshot.term
        evicted = []
        offset = snapshot.index
        entries = []
    }

    /// Records that the state machine has been saved as of `index`. Does not compact the log.
    package func createSnapshot(
        index: LogIndex,
        confState: ConfState,
        data: [UInt8]
    ) throws(LogError) {
        if index <= snapshot.index { throw .snapshotOutOfDate }
        let term = try term(at: index)
        snapshot = Snapshot(data: data, confState: confState, index: index, term: term)
    }

    private func position(of index: LogIndex) -> Int {
        Int(index.rawValue - offset.rawValue) - 1
    }
}

extension ArraySlice<Entry> {
    /// The longest prefix of at most `maxSize` encoded bytes, but at least one entry.
    func prefix(encodedWithin maxSize: Int) -> ArraySlice<Entry> {
        if maxSize == .max || count <= 1 { return self }
        var size = self[startIndex].encodedSize
        for position in indices.dropFirst() {
            size += self[position].encodedSize
            if size > maxSize { return self[..<position] }
        }
        return self
    }
}

extension Sequence<Entry> {
    var encodedSize: Int { reduce(0) { $0 + $1.encodedSize } }

    /// The bytes of all commands, without index and term.
    var payloadSize: Int { reduce(0) { $0 + $1.data.count } }
}
