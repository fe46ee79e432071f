package import ClusterModel

/// The only requests that may change an external etcd.
package enum MaintenanceRequest: Hashable, Sendable {
    /// Grants the lease that is the operators' lock. Fails as `notYet` if it exists.
    case lock
    case unlock
    case moveLeader(to: EtcdMemberID)
    case defragment
    case disarmNoSpace(of: EtcdMemberID)

    /// `etcdoper` in ASCII. Operators of all releases must agree on it.
    package static let lockID: Int64 = 0x6574_6364_6f70_6572
    /// Outlasts a defragmentation's timeout, so that nobody releases another's lock.
    package static let lockSeconds: Int64 = 720
}
