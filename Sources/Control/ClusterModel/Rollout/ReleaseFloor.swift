package import ClusterAPI

extension Observation {
    /// Names the members that run a release below the floor; nil if none does. Until they are
    /// upgraded or stop, the cluster is left as it is (safety rule 41, the floor).
    ///
    /// A recovery is exempt. It has begun by stopping the members, and must end with a cluster.
    package var floorViolation: String? {
        let old = members.filter { $0.release?.isBelowFloor == true && $0.mayBeRunning }
        guard !old.isEmpty, record.known?.activity.recovery == nil else { return nil }
        let names = old.map(\.name).joined(separator: ", ")
        return "\(names) \(old.count == 1 ? "runs" : "run") a release before \(MemberRelease.floor)"
    }
}

extension MemberObservation {
    /// Without a report of its agent, a ready Pod is evidence too.
    package var mayBeRunning: Bool { isRunning || process == .unreachable && receivesClients }
}

extension ClusterStatus {
    /// The operator's message if the floor holds the cluster, which then refuses a restore.
    package var floorRefusal: String? {
        plan?.blockedBy == Reason.releaseTooOld.rawValue ? plan?.reason : nil
    }
}
