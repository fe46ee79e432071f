import Raft
import Storage

/// Tracks Raft's WAL writes and the responses that wait for them.
///
/// Raft hands over entries and hard states with responses that may be sent only once these are
/// durable. They are collected into batches for the WAL thread; several may be in flight.
///
/// For example, `logged(8)` with batches 7, 8 and 9 in flight releases the responses of 7 and 8.
///
/// A hard state that changes only the commit index is not worth a sync and waits for the next batch
/// or tick. No response depends on it, and a restarted member relearns it from the leader.
struct LogWrites {
    private struct Write {
        let number: UInt64
        let byteCount: Int
        var since: Tick?
        var responses: [Message]
    }

    /// The size of the entries that are being written.
    private(set) var byteCount = 0
    private var durableState: HardState
    private var nextNumber: UInt64 = 1
    private var inFlight: [Write] = []

    private var entries: [Entry] = []
    private var hardState: HardState?
    private var marker: WAL.Marker?
    private var responses: [Message] = []
    private var held: [Message] = []
    private var mustSync = false

    init(hardState: HardState) {
        durableState = hardState
    }

    /// Holds a vote request until the candidate's term and own vote, which Raft hands over next,
    /// are durable.
    ///
    /// Raft sends it at once, since the own vote counts only when it is on disk. But the other
    /// votes may be a quorum. A candidate that won with them and lost power before persisting the
    /// term could win the same term again and append different entries. A follower holding the
    /// earlier ones would then diverge undetected.
    mutating func hold(_ message: Message) {
        held.append(message)
    }

    /// Stages a `.storageAppend` message. Returns the responses that need not wait for a write.
    mutating func stage(_ message: Message) -> [Message] {
        let following = held + message.responses
        held = []
        let state = HardState(term: message.term, vote: message.vote, commit: message.commit)
        if state != HardState() {
            hardState = state
            if state.term != durableState.term || state.vote != durableState.vote {
                mustSync = true
                durableState = state
            }
        }
        if let first = message.entries.first {
            // Staged entries are taken at the end of each turn, and only messages, which arrive
            // between turns, can overwrite the end of the log.
            invariant(
                entries.last.map { first.index == $0.index + 1 } ?? true,
                "entry \(first.index) does not follow the staged entries"
            )
            entries.append(contentsOf: message.entries)
            mustSync = true
        }
        if mustSync {
            responses.append(contentsOf: following)
        } else if !inFlight.isEmpty {
            // The responses may acknowledge entries that are still being written.
            inFlight[inFlight.count - 1].responses.append(contentsOf: following)
        } else {
            return following
        }
        return []
    }

    /// Stages a snapshot marker and returns the number of the batch that will hold it.
    @discardableResult
    mutating func stage(_ marker: WAL.Marker) -> UInt64 {
        invariant(
            entries.isEmpty || marker.index < entries[0].index,
            "snapshot marker is not before the staged entries"
        )
        self.marker = marker
        mustSync = true
        return nextNumber
    }

    /// The next batch for the log; nil when nothing is staged that must be durable.
    mutating func take() -> (number: UInt64, batch: LogBatch)? {
        mustSync ? takeAll() : nil
    }

    /// Like `take`, but also for a commit index alone.
    mutating func takeHeldBack() -> (number: UInt64, batch: LogBatch)? {
        mustSync || hardState != nil ? takeAll() : nil
    }

    private mutating func takeAll() -> (number: UInt64, batch: LogBatch) {
        invariant(held.isEmpty, "vote requested without a new term")
        let number = nextNumber
        nextNumber += 1
        let batch = LogBatch(
            entries: entries,
            hardState: hardState,
            marker: marker,
            mustSync: mustSync
        )
        let size = entries.reduce(0) { $0 + $1.data.count }
        byteCount += size
        inFlight.append(Write(number: number, byteCount: size, responses: responses))
        entries = []
        hardState = nil
        marker = nil
        responses = []
        mustSync = false
        return (number, batch)
    }

    /// Notes the time at which the last batch was taken.
    mutating func stamp(_ now: Tick) {
        if let last = inFlight.indices.last, inFlight[last].since == nil {
            inFlight[last].since = now
        }
    }

    /// When the oldest batch that is not durable yet was taken.
    var oldest: Tick? { inFlight.first?.since }

    /// Marks the batches up to `number` durable and returns their responses, in order.
    mutating func logged(_ number: UInt64) -> [Message] {
        invariant(number < nextNumber, "WAL batch \(number) was never submitted")
        let done = inFlight.prefix { $0.number <= number }
        inFlight.removeFirst(done.count)
        for write in done { byteCount -= write.byteCount }
        return done.flatMap(\.responses)
    }
}
