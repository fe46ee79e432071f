import ClusterAPI

/// A revision bump tells watchers that history has changed, but a lock holder only notices if its
/// lease is revoked.
extension ClusterRecord {
    /// Applies to every rebuild except a promotion after a clean stop, because no other can prove
    /// that it has lost no write.
    package var revokesLeases: Bool { accepted.spec.healing.leases == .revoke }

    /// Records, for the status, how many leases were revoked when the current timeline began.
    package mutating func noteRevoked(leases count: Int64?) {
        guard let origin, origin.revokesLeases == true else { return }
        if lastDataLoss?.incarnation == incarnation { lastDataLoss?.revokedLeases = count }
        guard origin.cause != .recovery, let last = restores?.indices.last else { return }
        restores?[last].revokedLeases = count
    }
}
