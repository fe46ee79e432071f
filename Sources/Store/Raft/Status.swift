/// A node's state, for logs and metrics.
package struct Status: Sendable {
    package let id: NodeID
    package let term: Term
    package let vote: NodeID
    package let commit: LogIndex
    package let applied: LogIndex
    package let lead: NodeID
    package let role: Role
    /// The target of the leadership transfer in progress, or `.none`.
    package let leadTransferee: NodeID
    /// The progress of every node including the leader, in ID order. Empty unless this node leads.
    package let progress: [Progress]
    package let configuration: GroupConfiguration
}

/// The part of the status that is cheap to compute.
package struct BasicStatus: Hashable, Sendable {
    package let id: NodeID
    package let term: Term
    package let commit: LogIndex
    package let applied: LogIndex
    package let leader: NodeID
    package let role: Role
}

extension RaftNode {
    package var status: Status {
        Status(
            id: id,
            term: term,
            vote: vote,
            commit: log.committed,
            applied: log.applied,
            lead: leader,
            role: role,
            leadTransferee: leadTransferee,
            progress: role == .leader ? tracker.progress : [],
            configuration: tracker.configuration
        )
    }

    /// The index of the accepted snapshot that is not installed yet, if any.
    package var restoring: LogIndex? { log.unstable.snapshot?.index }

    /// The last index that is on this node's disk and that no write in progress overwrites. Nil
    /// while a snapshot is being installed.
    package var stableIndex: LogIndex? { restoring == nil ? log.unstable.offset - 1 : nil }

    /// Whether this leader is transferring leadership, and so drops proposals.
    package var isTransferringLeadership: Bool { leadTransferee != .none }

    /// The term of the entry at an index of the log, whether it is on disk or not; nil when it is
    /// compacted away or not there.
    package func logTerm(at index: LogIndex) -> Term? {
        log.term(at: index)
    }

    /// The end of the log, whether it is on disk or not.
    package var lastLogIndex: LogIndex { log.lastIndex }

    package var basicStatus: BasicStatus {
        BasicStatus(
            id: id,
            term: term,
            commit: log.committed,
            applied: log.applied,
            leader: leader,
            role: role
        )
    }
}
