import ClusterAPI

/// A raised revision tells watchers that history has changed. Only the end of its lease tells the
/// holder of a lock.
extension ClusterRecord {
    /// It holds for every rebuild but a promotion after a clean stop, because no other can prove
    /// that it has lost no write.
    package var revokesLeases: Bool { (accepted.spec.healing.leases ?? defaultLeases) == .revoke }

    /// For a new cluster. Another image than the operator's may be too old to revoke leases, and a
    /// default must not block a recovery.
    package mutating func chooseDefaultLeases(operatorImage: String) {
        defaultLeases = (accepted.spec.image ?? operatorImage) == operatorImage ? .revoke : .keep
    }

    /// Records for the status how many leases the current timeline's first data had, if it began
    /// without them.
    package mutating func noteRevoked(leases count: Int64?) {
        guard let origin, origin.revokesLeases == true else { return }
        if lastDataLoss?.incarnation == incarnation { lastDataLoss?.revokedLeases = count }
        guard origin.cause != .recovery, let last = restores?.indices.last else { return }
        restores?[last].revokedLeases = count
    }
}
