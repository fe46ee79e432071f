/// How a leader confirms its leadership before serving a read.
package enum ReadOnlyMode: Hashable, Sendable {
    /// A quorum answers a heartbeat that was sent after the read came in.
    case safe
    /// Trusts the lease from the last quorum check, and thus all clocks. Requires `checkQuorum`.
    case leaseBased
}

/// A read that may be answered once the state machine has applied `index`.
package struct ReadState: Hashable, Sendable {
    package let index: LogIndex
    /// The context passed to `readIndex`.
    package let context: [UInt8]

    package init(index: LogIndex, context: [UInt8]) {
        self.index = index
        self.context = context
    }
}

/// A leader's reads that wait for a quorum's confirmation, oldest first.
///
/// Unlike upstream, heartbeats carry a leader-assigned mark for each read instead of the reader's
/// context. A retried or delayed request can be queued a second time, after newer reads. A late
/// response to the heartbeats for its first copy would then confirm those reads, although it was
/// sent before they arrived.
struct ReadOnly {
    struct Request {
        /// The heartbeat context for this read.
        let mark: [UInt8]
        /// The `.readIndex` request.
        let message: Message
        /// The commit index when the request arrived.
        let index: LogIndex
        fileprivate var confirmations: [NodeID] = []

        fileprivate var context: [UInt8] { message.entries[0].data }
    }

    private var queue: [Request] = []
    /// The number of reads ever queued, which makes each mark unique.
    private var count: UInt64 = 0

    /// The mark of the newest read; confirming that one confirms all before it.
    var newestMark: [UInt8] { queue.last?.mark ?? [] }

    /// Queues a read and returns its mark. A read that is already queued keeps its mark.
    mutating func add(_ message: Message, at index: LogIndex) -> [UInt8] {
        let context = message.entries[0].data
        if let known = queue.first(where: { $0.context == context }) { return known.mark }
        count += 1
        let mark = (0..<8).map { UInt8(truncatingIfNeeded: count >> (56 - 8 * $0)) }
        queue.append(Request(mark: mark, message: message, index: index))
        return mark
    }

    /// Records a node's heartbeat response for this mark. Returns all nodes that have responded.
    mutating func confirm(_ mark: [UInt8], by id: NodeID) -> [NodeID] {
        guard let position = queue.firstIndex(where: { $0.mark == mark }) else { return [] }
        if !queue[position].confirmations.contains(id) { queue[position].confirmations.append(id) }
        return queue[position].confirmations
    }

    /// Removes and returns the read with this mark and all before it.
    mutating func release(upTo mark: [UInt8]) -> [Request] {
        guard let position = queue.firstIndex(where: { $0.mark == mark }) else { return [] }
        defer { queue.removeSubrange(...position) }
        return Array(queue[...position])
    }

    mutating func removeAll() {
        queue = []
    }
}
