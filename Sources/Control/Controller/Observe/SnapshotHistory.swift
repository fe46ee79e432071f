import ClusterModel

/// The snapshots that a member has received since it last served as a voter, as the size of their
/// files shows them. One that begins and ends between two observations is not counted.
struct SnapshotHistory {
    private(set) var count = 0
    /// When a transfer last advanced or ended, on the monotonic clock.
    private(set) var advancedAt: Duration?
    private var bytes: Int64 = 0
    private var isGrowing = false

    /// Returns whether a transfer has advanced or ended since the last observation.
    mutating func update(_ member: MemberObservation, at now: Duration) -> Bool {
        if member.probe.isServing, !member.probe.isLearner {
            (count, advancedAt, isGrowing) = (0, nil, false)
        }
        let size = member.incoming ?? 0
        guard member.directory == .intact, size != bytes else { return false }
        if size > bytes, !isGrowing { count += 1 }
        isGrowing = size > bytes
        bytes = size
        guard count <= MemberObservation.mostSnapshots else { return false }
        advancedAt = now
        return true
    }
}
