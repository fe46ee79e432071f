import Raft

/// Saves a follower's second response to each write. The leader announces a new commit index with
/// an empty append, and the response to that repeats the one to the entries.
///
/// A response is repeated in the next tick, in case the first was lost.
struct LastAcknowledgement {
    private var sent: (term: Term, index: LogIndex, at: Tick)?

    /// Call for each message that is about to be sent.
    mutating func isRepeated(by message: Message, at now: Tick) -> Bool {
        guard message.kind == .appendResponse, !message.reject else { return false }
        let next = (message.term, message.index, now)
        defer { sent = next }
        return sent.map { $0 == next } ?? false
    }
}
