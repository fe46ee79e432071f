/// How a leader makes sure that it still leads before it lets a read through.
package enum ReadOnlyMode: Hashable, Sendable {
    /// A quorum answers a heartbeat that was sent after the read came in.
    case safe
    /// The lease of the last quorum check is trusted, and with it everybody's clock. Needs
    /// `checkQuorum`.
    case leaseBased
}

/// A read that may be answered once the state machine has applied `index`.
package struct ReadState: Hashable, Sendable {
    package let index: LogIndex
    /// What the reader gave to find its read again.
    package let context: [UInt8]

    package init(index: LogIndex, context: [UInt8]) {
        self.index = index
        self.context = context
    }
}

/// The reads of a leader that wait for a quorum's confirmation, oldest first.
///
/// Heartbeats carry a mark of the leader's own for each read, not the reader's context as those of
/// upstream do. A question may come twice, as it was asked again or was late. Behind it in the
/// queue may be reads that came in since, and an answer to the heartbeats for its first coming
/// would confirm them all, although it was given before them.
struct ReadOnly {
    struct Request {
        /// What heartbeats for it carry.
        let mark: [UInt8]
        /// The `.readIndex` message that asked.
        let message: Message
        /// The commit index when it came in.
        let index: LogIndex
        fileprivate var confirmations: [NodeID] = []

        fileprivate init(mark: [UInt8], message: Message, index: LogIndex) {
            self.mark = mark
            self.message = message
            self.index = index
        }

        fileprivate var context: [UInt8] { message.entries[0].data }
    }

    private var queue: [Request] = []
    /// Reads that ever were in the queue: no mark is used twice.
    private var count: UInt64 = 0

    /// The mark of the newest read; confirming that one confirms all before it.
    var newestMark: [UInt8] { queue.last?.mark ?? [] }

    /// Returns the read's mark. One that asks again is not queued twice.
    mutating func add(_ message: Message, at index: LogIndex) -> [UInt8] {
        let context = message.entries[0].data
        if let known = queue.first(where: { $0.context == context }) { return known.mark }
        count += 1
        let mark = (0..<8).map { UInt8(truncatingIfNeeded: count >> (56 - 8 * $0)) }
        queue.append(Request(mark: mark, message: message, index: index))
        return mark
    }

    /// A node has answered a heartbeat with this mark; returns all that have.
    mutating func confirm(_ mark: [UInt8], by id: NodeID) -> [NodeID] {
        guard let place = queue.firstIndex(where: { $0.mark == mark }) else { return [] }
        if !queue[place].confirmations.contains(id) { queue[place].confirmations.append(id) }
        return queue[place].confirmations
    }

    /// Takes out the read with this mark and all before it.
    mutating func release(upTo mark: [UInt8]) -> [Request] {
        guard let place = queue.firstIndex(where: { $0.mark == mark }) else { return [] }
        defer { queue.removeSubrange(...place) }
        return Array(queue[...place])
    }

    mutating func removeAll() {
        queue = []
    }
}
