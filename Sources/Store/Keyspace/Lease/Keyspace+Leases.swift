internal import EtcdProto

/// Lease commands. They carry durations, never timestamps, because an entry must mean the same
/// whenever it is applied.
extension Keyspace {
    package func lease(_ id: LeaseID) -> Lease? { leases[id] }

    /// All leases, sorted by ID.
    package var allLeases: [Lease] { leases.all }

    func grant(_ request: LeaseGrantRequest) throws(EtcdError) -> LeaseGrantResponse {
        let id = LeaseID(request.id)
        guard request.id != 0 else { throw .leaseNotFound }
        guard request.ttl <= LeaseSettings.maximumTTL else { throw .leaseTTLTooLarge }
        guard leases[id] == nil else { throw .leaseExist }
        let lease = Lease(id: id, grantedTTL: max(request.ttl, leaseRules.minimumTTL))
        leases.insert(lease)
        counters.leasesGranted += 1
        pending.write(.lease, id.rowKey, lease.row)
        var response = LeaseGrantResponse()
        response.header.revision = revision
        response.id = request.id
        response.ttl = lease.grantedTTL
        return response
    }

    /// Records the remaining TTL of leases, ignoring those that no longer exist.
    func checkpoint(_ request: LeaseCheckpointRequest) -> LeaseCheckpointResponse {
        for point in request.checkpoints {
            let id = LeaseID(point.id)
            leases.setRemaining(point.remainingTtl, of: id)
            if leaseRules.persistsCheckpoints, let lease = leases[id] {
                pending.write(.lease, id.rowKey, lease.row)
            }
        }
        var response = LeaseCheckpointResponse()
        response.header.revision = revision
        return response
    }

    func checkLease(_ request: KeyRequest.Put) throws(EtcdError) {
        guard request.lease == 0 || leases[LeaseID(request.lease)] != nil else {
            throw .leaseNotFound
        }
    }
}
