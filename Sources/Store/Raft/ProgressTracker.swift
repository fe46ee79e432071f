/// Tracks the group's configuration, each node's progress (on a leader) and the votes received (on
/// a candidate).
package struct ProgressTracker: Sendable {
    package var configuration = GroupConfiguration()
    /// Sorted by ID, which is also the order of broadcasts.
    package var progress: [Progress] = []
    private var votes: [(id: NodeID, granted: Bool)] = []

    let maxInflightMessages: Int
    let maxInflightBytes: Int

    package init(maxInflightMessages: Int, maxInflightBytes: Int = .max) {
        self.maxInflightMessages = maxInflightMessages
        self.maxInflightBytes = maxInflightBytes
    }

    var emptyInflights: Inflights {
        Inflights(maxMessages: maxInflightMessages, maxBytes: maxInflightBytes)
    }

    /// The node's position in `progress`; nil if it is not in the group.
    func position(of id: NodeID) -> Int? {
        progress.firstIndex { $0.id == id }
    }

    /// Whether there is a single voter and the configuration is not joint.
    var isSingleton: Bool {
        configuration.voters.incoming.ids.count == 1 && !configuration.voters.isJoint
    }

    /// The highest index that a quorum is known to have.
    var committed: LogIndex {
        configuration.voters.committedIndex { id in
            position(of: id).map { progress[$0].match }
        }
    }

    /// Whether a quorum has been heard from lately.
    var isQuorumActive: Bool {
        configuration.voters.verdict { id in
            position(of: id).map { progress[$0].recentActive }
        } == .won
    }

    mutating func forgetVotes() {
        votes.removeAll(keepingCapacity: true)
    }

    /// Records a node's first vote and returns the election's result so far.
    mutating func record(vote granted: Bool, of id: NodeID) -> Verdict {
        if !votes.contains(where: { $0.id == id }) { votes.append((id, granted)) }
        return configuration.voters.verdict { id in
            votes.first { $0.id == id }?.granted
        }
    }

    /// Resets all progress for a new term. Only `own` keeps a match index, `lastIndex`.
    mutating func restart(lastIndex: LogIndex, own: NodeID) {
        for position in progress.indices {
            let old = progress[position]
            progress[position] = Progress(
                id: old.id,
                isLearner: old.isLearner,
                match: old.id == own ? lastIndex : .zero,
                next: lastIndex + 1,
                recentActive: false,
                inflights: emptyInflights
            )
        }
    }
}
