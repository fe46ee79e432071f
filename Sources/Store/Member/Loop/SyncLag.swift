import Raft

/// Compares how long a leader's own disk takes for an entry with how long a quorum takes.
///
/// A quorum can be faster only without the leader. If every disk is slow, both take as long, and
/// a change of leader would not help.
struct SyncLag {
    /// The leader is late if its lag exceeds the quorum's recent worst lag by this factor.
    private static let factor = 4
    /// A late tick counts as much as this many timely ones.
    private static let weight = 4

    /// The last index at each tick at which the log grew, kept until it is stable and committed.
    private var ends: [(tick: Tick, index: LogIndex)] = []
    private var worstOfQuorum = (ticks: 0, at: Tick(0))
    private var score = 0

    /// About how many ticks the leader has been late for, less a share of the timely ones.
    var lateTicks: Int { score / Self.weight }

    /// Call at each tick.
    ///
    /// - Parameter memory: For how many ticks a slow quorum is remembered.
    mutating func note(
        last: LogIndex,
        stable: LogIndex,
        committed: LogIndex,
        at now: Tick,
        memory: Int
    ) {
        if last > ends.last?.index ?? .zero { ends.append((now, last)) }
        ends.removeAll { $0.index <= min(stable, committed) }
        func lag(behind index: LogIndex) -> Int {
            ends.first { $0.index > index }.map { now - $0.tick } ?? 0
        }
        let quorum = lag(behind: committed)
        if quorum >= worstOfQuorum.ticks || now - worstOfQuorum.at > memory {
            worstOfQuorum = (quorum, now)
        }
        let isLate = lag(behind: stable) > Self.factor * worstOfQuorum.ticks
        score = isLate ? score + Self.weight : max(0, score - 1)
    }

    mutating func forgetLateness() { score = 0 }
}
