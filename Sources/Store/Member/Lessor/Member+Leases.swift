package import Keyspace

// Lease requests that do not go through the Raft log. `LeaseManager` serves them.
extension Member {
    package enum Renewal: Hashable, Sendable {
        /// `ttl` is the granted TTL in seconds.
        case renewed(ttl: Int64)
        case notFound
        /// This member is not the primary lessor: forward the request to the leader, or retry.
        case notPrimary
        case failed(EtcdError)
    }

    package struct LeaseInfo: Hashable, Sendable {
        package let grantedTTL: Int64
        /// In seconds, rounded down.
        package let remainingTTL: Int64
        /// In byte order.
        package let keys: [[UInt8]]
    }

    /// Resets a lease to its granted TTL, and replies once a quorum has confirmed this leader.
    /// An expired lease is reported as not found only after its revocation is applied.
    package func renewLease(_ id: LeaseID, reply: @escaping (Renewal) -> Void) {
        leases.renew(id, reply: reply)
    }

    /// Replies with a lease's TTLs and keys, or nil if it does not exist. Fails with
    /// `leaderChanged` unless this member is the primary lessor.
    package func leaseInfo(
        _ id: LeaseID,
        keys: Bool,
        reply: @escaping (Result<LeaseInfo?, EtcdError>) -> Void
    ) {
        leases.info(id, keys: keys, reply: reply)
    }

    /// The IDs of all leases; on the leader, in order of expiry.
    package var leaseIDs: [LeaseID] { leases.ids }

    /// Reports ticks that are due but not yet delivered to `tick`, so that a lease granted or
    /// renewed meanwhile counts from now. Call before a turn and before a lease request.
    package func noticeLateness(ticks: Int) {
        leases.noticeLateness(ticks: ticks)
    }
}
