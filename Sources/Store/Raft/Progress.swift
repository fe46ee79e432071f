/// The leader's view of one node's log, and the flow control for that node.
///
/// Invariant: match < next. Entries in between are in flight.
package struct Progress: Sendable {
    package enum State: Hashable, Sendable {
        /// The follower's match index is unknown: send one append at a time until one succeeds.
        case probe
        /// Appends are sent ahead of their acknowledgements, as far as the window allows.
        case replicate
        /// The follower needs compacted entries: a snapshot is in flight, and no appends are sent.
        case snapshot
    }

    package let id: NodeID
    package internal(set) var isLearner: Bool
    /// The highest index at which the node's log is known to match the leader's.
    package private(set) var match: LogIndex
    package private(set) var next: LogIndex
    package private(set) var state = State.probe
    /// In state `snapshot`, the index of the snapshot that has been sent.
    package private(set) var pendingSnapshot = LogIndex.zero
    /// Whether the node has responded since the last quorum check.
    package internal(set) var recentActive: Bool
    package private(set) var inflights: Inflights

    /// Appends are paused until a response arrives, at least to a heartbeat.
    private var flowPaused = false
    /// The highest commit index sent that the follower can have made use of.
    private var sentCommit = LogIndex.zero

    init(
        id: NodeID,
        isLearner: Bool,
        match: LogIndex = .zero,
        next: LogIndex,
        recentActive: Bool,
        inflights: Inflights
    ) {
        self.id = id
        self.isLearner = isLearner
        self.match = match
        self.next = next
        self.recentActive = recentActive
        self.inflights = inflights
        invariant(match < next, "progress of \(id) has next \(next) <= match \(match)")
    }

    package var isPaused: Bool { state == .snapshot || flowPaused }
}

// MARK: - Transitions
extension Progress {
    private mutating func enter(_ state: State) {
        self.state = state
        flowPaused = false
        pendingSnapshot = .zero
        inflights.reset()
    }

    /// Restarts probing after `match`, or after the pending snapshot if there is one.
    mutating func becomeProbe() {
        let snapshot = state == .snapshot ? pendingSnapshot : .zero
        enter(.probe)
        next = max(match, snapshot) + 1
        sentCommit = min(sentCommit, next - 1)
    }

    mutating func becomeReplicate() {
        enter(.replicate)
        next = match + 1
    }

    mutating func becomeSnapshot(at index: LogIndex) {
        enter(.snapshot)
        pendingSnapshot = index
        next = index + 1
        sentCommit = index
    }

    /// Call when the snapshot failed, so that probing does not start after it.
    mutating func forgetSnapshot() {
        pendingSnapshot = .zero
    }

    mutating func pause() { flowPaused = true }

    mutating func resume() { flowPaused = false }
}

// MARK: - Sending
extension Progress {
    /// Records an append of `count` entries totalling `bytes`, starting at `next`.
    mutating func sentEntries(_ count: Int, bytes: Int) {
        switch state {
        case .replicate:
            if count > 0 {
                next = next + UInt64(count)
                inflights.add(last: next - 1, bytes: bytes)
            }
            // A message that fills the window, or an empty one through a full window, is a probe.
            flowPaused = inflights.isFull
        case .probe:
            if count > 0 { flowPaused = true }
        case .snapshot:
            fatalError("cannot send an append to \(id) while its snapshot is pending")
        }
    }

    mutating func sentCommit(_ index: LogIndex) {
        sentCommit = index
    }

    /// Whether sending `commit` could raise the follower's commit index.
    func canBumpCommit(_ commit: LogIndex) -> Bool {
        commit > sentCommit && sentCommit < next - 1
    }
}

// MARK: - Responses
extension Progress {
    /// Records that the follower has all entries up to `index`. Returns false if that was known.
    mutating func acknowledge(_ index: LogIndex) -> Bool {
        if index <= match { return false }
        match = index
        next = max(next, index + 1)
        flowPaused = false
        return true
    }

    mutating func freeInflights(upTo index: LogIndex) {
        inflights.free(upTo: index)
    }

    /// Lowers `next` after the follower rejected the append following `rejected`; its log may match
    /// up to `hint`. Returns false if the rejection is stale.
    mutating func retreat(rejected: LogIndex, hint: LogIndex) -> Bool {
        if state == .replicate {
            if rejected <= match { return false }
            next = match + 1
        } else {
            // Only one probe is in flight, so a rejection of any other index is stale.
            if next - 1 != rejected { return false }
            next = max(min(rejected, hint + 1), match + 1)
            flowPaused = false
        }
        sentCommit = min(sentCommit, next - 1)
        return true
    }
}

extension Progress.State: CustomStringConvertible {
    package var description: String {
        switch self {
        case .probe: "StateProbe"
        case .replicate: "StateReplicate"
        case .snapshot: "StateSnapshot"
        }
    }
}

extension Progress: CustomStringConvertible {
    /// `StateReplicate match=11 next=14 inflight=2`, as etcd's tools show it.
    package var description: String {
        var text = "\(state) match=\(match) next=\(next)"
        if isLearner { text += " learner" }
        if isPaused { text += " paused" }
        if pendingSnapshot > .zero { text += " pendingSnap=\(pendingSnapshot)" }
        if !recentActive { text += " inactive" }
        if inflights.count > 0 {
            text += " inflight=\(inflights.count)" + (inflights.isFull ? "[full]" : "")
        }
        return text
    }
}
