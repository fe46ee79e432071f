import Keyspace
import Raft

/// Batches linearizable reads into ReadIndex rounds.
///
/// A round asks the leader for its confirmed commit index and serves all readers that arrived
/// before it began. They may read once that index is applied locally.
///
/// A reader that arrives during a round waits for the next one: the current round's index may be
/// older than a write that the reader has seen.
struct ReadRounds {
    struct Reader {
        let deadline: Tick
        /// False if the reader needs only the quorum's confirmation, not the applied state.
        var needsState = true
        let reply: (EtcdError?) -> Void
    }

    private struct Round {
        let context: [UInt8]
        var readers: [Reader]
        var askedAt: Tick
    }

    private var next: [Reader] = []
    private var round: Round?
    private var confirmed: [(index: LogIndex, readers: [Reader])] = []

    mutating func add(_ reader: Reader) {
        next.append(reader)
    }

    var isDue: Bool {
        round == nil && !next.isEmpty
    }

    /// Begins a round. `context` distinguishes its response from those of earlier rounds.
    mutating func begin(context: [UInt8], at tick: Tick) {
        invariant(isDue, "ReadIndex round started while another is in progress")
        round = Round(context: context, readers: next, askedAt: tick)
        next = []
    }

    /// Returns the round's context if its request is `ticks` old and should be resent as lost.
    mutating func takeRetry(at tick: Tick, after ticks: Int) -> [UInt8]? {
        guard var current = round, tick - current.askedAt >= ticks else { return nil }
        current.askedAt = tick
        round = current
        return current.context
    }

    /// The context of the round in progress, for resending its request before the timeout.
    var currentContext: [UInt8]? {
        round?.context
    }

    /// Records the leader's response. Responses to earlier rounds are ignored.
    mutating func confirm(_ context: [UInt8], at index: LogIndex) {
        guard let round, round.context == context else { return }
        if round.readers.allSatisfy(\.needsState) {
            confirmed.append((index, round.readers))
        } else {
            confirmed.append((.zero, round.readers.filter { !$0.needsState }))
            confirmed.append((index, round.readers.filter(\.needsState)))
        }
        self.round = nil
    }

    /// Removes and returns the confirmed reads whose read index is at most `applied`.
    mutating func takeReady(applied: LogIndex) -> [Reader] {
        if confirmed.isEmpty { return [] }
        let ready = confirmed.filter { $0.index <= applied }
        if ready.isEmpty { return [] }
        confirmed.removeAll { $0.index <= applied }
        return ready.flatMap(\.readers)
    }

    /// Moves the current round's readers to the next round, because its leader was replaced.
    mutating func restartRound() {
        next = (round?.readers ?? []) + next
        round = nil
    }

    mutating func takeAll() -> [Reader] {
        defer { self = ReadRounds() }
        return confirmed.flatMap(\.readers) + (round?.readers ?? []) + next
    }

    /// Removes and returns the readers whose deadline has passed.
    mutating func takeExpired(at tick: Tick) -> [Reader] {
        var expired: [Reader] = []
        func keep(_ readers: [Reader]) -> [Reader] {
            guard readers.contains(where: { $0.deadline <= tick }) else { return readers }
            expired.append(contentsOf: readers.filter { $0.deadline <= tick })
            return readers.filter { $0.deadline > tick }
        }
        for position in confirmed.indices {
            confirmed[position].readers = keep(confirmed[position].readers)
        }
        if let readers = round?.readers { round?.readers = keep(readers) }
        next = keep(next)
        return expired
    }
}
