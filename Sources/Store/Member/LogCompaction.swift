import Raft

/// The bookkeeping that decides how far the Raft log may be compacted.
///
/// Entries leave the log when their effect is durable in the backend and no follower is likely to
/// need them. The last `catchUpBytes` stay. Beyond that, a leader keeps what a follower has not
/// acknowledged, and other members keep `catchUpEntries`, both up to `laggardBytes`. A follower
/// that is still further behind needs a snapshot.
///
/// Entry sizes are summed as entries are applied, with periodic marks, so that the size of a log
/// suffix is cheap to compute.
struct LogCompaction {
    /// The applied index at startup. The conf state before it is unknown, so no compaction ends
    /// there.
    let startedAt: LogIndex
    /// The index at which a compaction was last considered.
    private(set) var consideredAt: LogIndex
    /// The size of the entries applied since `consideredAt`.
    var bytesSinceConsidered: Int { bytes - bytesWhenConsidered }
    private var bytesWhenConsidered = 0
    /// Each conf state with the index at which it took effect, ascending, starting at `startedAt`.
    private var confStates: [(index: LogIndex, state: ConfState)]
    /// The bytes of all entries up to an index, ascending.
    private var marks: [(index: LogIndex, bytes: Int)] = []
    private var bytes = 0

    /// Entries up to this index must never be sent to a follower; 0 if there are none.
    private(set) var barrier = LogIndex.zero

    /// A compaction that frees this much does not wait for `snapshotCount` entries.
    static let surplusBytes = 4 << 20

    private let entriesPerMark: UInt64
    private static let entriesPerMarkMax: UInt64 = 100
    private static let bytesPerMark = 1 << 20
    /// The approximate memory overhead of an entry, excluding its data.
    private static let overheadBytes = 96

    /// `log` holds the entries retained from before startup. Compactions are `interval` entries
    /// apart, so marks are at most that far apart.
    init(log: MemoryLog, startedAt: LogIndex, confState: ConfState, interval: UInt64) {
        self.startedAt = startedAt
        entriesPerMark = max(1, min(interval, LogCompaction.entriesPerMarkMax))
        consideredAt = startedAt
        confStates = [(startedAt, confState)]
        guard startedAt >= log.firstIndex else { return }
        do {
            for entry in try log.entries(from: log.firstIndex, to: startedAt + 1) { note(entry) }
            bytesWhenConsidered = bytes
        } catch {
            fatalError("cannot read entries within the Raft log's bounds: \(error)")
        }
    }

    mutating func note(_ entry: Entry) {
        bytes += entry.data.count + LogCompaction.overheadBytes
        let isFar = bytes - (marks.last?.bytes ?? 0) >= LogCompaction.bytesPerMark
        if isFar || entry.index.rawValue.isMultiple(of: entriesPerMark) {
            marks.append((entry.index, bytes))
        }
    }

    /// Forces a snapshot for every follower that is behind `index`.
    mutating func raiseBarrier(to index: LogIndex) {
        barrier = max(barrier, index)
    }

    mutating func consider(at index: LogIndex) {
        consideredAt = index
        bytesWhenConsidered = bytes
    }

    mutating func note(_ state: ConfState, at index: LogIndex) {
        confStates.append((index, state))
    }

    func confState(at index: LogIndex) -> ConfState {
        confStates.last { $0.index <= index }?.state ?? confStates[0].state
    }

    /// The index to compact to so that about `limit` bytes remain; 0 if the log is already smaller.
    func cut(leaving limit: Int) -> LogIndex {
        marks.last { bytes - $0.bytes > limit }?.index ?? .zero
    }

    /// A lower bound on the size of the retained entries up to `index`.
    func byteCount(upTo index: LogIndex) -> Int {
        guard let first = marks.first, let last = marks.last(where: { $0.index <= index }) else {
            return 0
        }
        return last.bytes - first.bytes
    }

    /// Drops the bookkeeping for entries compacted up to `index`.
    mutating func forget(to index: LogIndex) {
        confStates.removeFirst(confStates.lastIndex { $0.index <= index } ?? 0)
        marks.removeFirst(marks.prefix { $0.index <= index }.count)
    }
}
