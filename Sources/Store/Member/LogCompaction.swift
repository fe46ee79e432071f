import Raft
import Storage

/// The bookkeeping that decides how far the Raft log may be compacted.
///
/// Entries leave the log when their effect is durable in the backend and no follower is likely to
/// need them. The last `catchUpBytes` stay. Beyond that, a leader keeps what a follower has not
/// acknowledged, and other members keep `catchUpEntries`, both up to an allowance. A follower
/// that is still further behind needs a snapshot. Only the last `logMemoryBytes` are in memory.
///
/// Entry sizes are summed as entries are applied, with periodic marks, so that the size of a log
/// suffix is cheap to compute.
struct LogCompaction {
    private typealias Mark = (index: LogIndex, bytes: Int)

    /// The applied index at startup. The conf state before it is unknown, so no compaction ends
    /// earlier.
    let startedAt: LogIndex
    /// The index at which a compaction was last considered.
    private(set) var consideredAt: LogIndex
    /// The size of the entries applied since `consideredAt`.
    var bytesSinceConsidered: Int { bytes - bytesWhenConsidered }
    private var bytesWhenConsidered = 0
    /// Each conf state with the index at which it took effect, ascending, starting at `startedAt`.
    private var confStates: [(index: LogIndex, state: ConfState)]
    /// The bytes of all entries up to an index, ascending.
    private var marks: [Mark] = []
    private var bytes = 0
    private var forgottenBytes = 0
    /// The size of the applied entries that are in the log.
    var retainedBytes: Int { bytes - forgottenBytes }
    /// The size of the log that the disk has room for, if that was measured.
    var room: Int?

    /// Entries up to this index must never be sent to a follower; 0 if there are none.
    private(set) var barrier = LogIndex.zero

    /// A compaction that frees this much does not wait for `snapshotCount` entries.
    static let surplusBytes = 4 << 20

    private let entriesPerMark: UInt64
    private static let entriesPerMarkMax: UInt64 = 100
    private let bytesPerMark: Int
    /// The approximate memory overhead of an entry, excluding its data.
    private static let overheadBytes = 96

    /// Compactions are `snapshotCount` entries apart, so marks are at most that far apart.
    init(_ state: RecoveredState, _ configuration: MemberConfiguration) {
        startedAt = state.applied
        entriesPerMark = max(1, min(configuration.snapshotCount, LogCompaction.entriesPerMarkMax))
        bytesPerMark = configuration.logMemoryBytes / 4
        consideredAt = state.applied
        confStates = [(state.applied, state.confState)]
        for piece in state.skipped.pieces {
            bytes += piece.bytes + piece.count * LogCompaction.overheadBytes
            marks.append((piece.run.last, bytes))
        }
        let log = state.log
        do {
            for entry in try log.entries(from: log.firstInMemory, to: startedAt + 1) { note(entry) }
            bytesWhenConsidered = bytes
        } catch {
            fatalError("cannot read entries within the Raft log's bounds: \(error)")
        }
    }

    mutating func note(_ entry: Entry) {
        bytes += entry.data.count + LogCompaction.overheadBytes
        let isFar = bytes - (marks.last?.bytes ?? 0) >= bytesPerMark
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
        let count = countMarks { bytes - $0.bytes > limit }
        return count > 0 ? marks[count - 1].index : .zero
    }

    /// A lower bound on the size of the retained entries up to `index`.
    func byteCount(upTo index: LogIndex) -> Int {
        let count = countMarks { $0.index <= index }
        return count > 0 ? marks[count - 1].bytes - marks[0].bytes : 0
    }

    /// Drops the bookkeeping for entries compacted up to `index`.
    mutating func forget(to index: LogIndex) {
        confStates.removeFirst(confStates.lastIndex { $0.index <= index } ?? 0)
        let count = countMarks { $0.index <= index }
        if count > 0 { forgottenBytes = marks[count - 1].bytes }
        marks.removeFirst(count)
    }

    /// The number of marks for which `isEarly` holds. They must all precede the others.
    private func countMarks(_ isEarly: (Mark) -> Bool) -> Int {
        var (low, high) = (0, marks.count)
        while low < high {
            let middle = (low + high) / 2
            if isEarly(marks[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
