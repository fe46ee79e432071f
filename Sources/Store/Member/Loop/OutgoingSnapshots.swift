import EtcdProto

/// The snapshots being sent to followers. A follower needs the entries after its snapshot, so log
/// compaction is deferred during a transfer and for a grace period after it.
struct OutgoingSnapshots {
    private var recipients: [MemberID] = []
    private var retentionDeadline: Tick = 0

    /// Records a new transfer. Returns false if one to this follower is already in progress.
    mutating func start(to id: MemberID) -> Bool {
        guard !recipients.contains(id) else { return false }
        recipients.append(id)
        return true
    }

    mutating func finish(to id: MemberID, retainingLogUntil deadline: Tick) {
        recipients.removeAll { $0 == id }
        retentionDeadline = deadline
    }

    func retainsLog(at now: Tick) -> Bool {
        !recipients.isEmpty || now < retentionDeadline
    }
}
