import EtcdProto
import Raft

/// The latest snapshot for each follower. All entries after it stay in the log during its transfer,
/// however long that takes. The follower's allowance starts again when the transfer ends.
struct OutgoingSnapshots {
    private struct Transfer {
        /// The snapshot covers at least this index.
        let index: LogIndex
        /// The applied index when the transfer ended.
        var endedAt: LogIndex?
    }

    private var transfers: [MemberID: Transfer] = [:]

    var isSending: Bool { transfers.values.contains { $0.endedAt == nil } }

    /// Records a new transfer. Returns false if one to this follower is already in progress.
    mutating func begin(to id: MemberID, covering index: LogIndex) -> Bool {
        if let known = transfers[id], known.endedAt == nil { return false }
        transfers[id] = Transfer(index: index)
        return true
    }

    /// A transfer that seems to have failed may have lost only its response.
    mutating func finish(to id: MemberID, applied: LogIndex) {
        transfers[id]?.endedAt = applied
    }

    /// The index after which a follower needs the log because of its snapshot. Nil once its `match`
    /// has reached the transfer's end, or `allowed`, where the allowance begins, has passed that.
    func start(for id: MemberID, at match: LogIndex, _ allowed: LogIndex) -> LogIndex? {
        guard let transfer = transfers[id] else { return nil }
        if let end = transfer.endedAt, match >= end || allowed > end { return nil }
        return transfer.index
    }
}
