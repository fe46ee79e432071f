internal import EtcdProto

/// Revokes a lease. Its keys are deleted in byte order, so that all members assign the same
/// sub-revisions, and its row is deleted in the same batch.
final class LeaseRevocation: SlicedCommand {
    private let id: LeaseID
    private var keys: ArraySlice<[UInt8]>

    init(_ request: LeaseRevokeRequest, _ keyspace: Keyspace) throws(EtcdError) {
        id = LeaseID(request.id)
        guard let lease = keyspace.leases[id] else { throw .leaseNotFound }
        keys = lease.sortedKeys[...]
        keyspace.counters.deletes += keys.count
    }

    func step(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) -> ApplyResponse? {
        while work > 0, let key = keys.first {
            let previous = keyspace.previous(of: key.span, isWanted: false, at: transaction.current)
            if keyspace.pauses(&transaction, for: previous, then: upcoming(keyspace)) { return nil }
            keyspace.touch(previous)
            keys.removeFirst()
            keyspace.delete(key[...], &transaction)
            work -= 1
        }
        guard keys.isEmpty else { return nil }
        keyspace.counters.leasesRevoked += 1
        keyspace.leases.remove(id)
        keyspace.pending.write(.lease, id.rowKey, nil)
        var response = LeaseRevokeResponse()
        response.header.revision = transaction.current
        return .leaseRevoke(response)
    }

    private func upcoming(_ keyspace: Keyspace) -> [Revision] {
        keys.dropFirst().prefix(Keyspace.prefetchedPerRange).compactMap { key in
            keyspace.previous(of: key.span, isWanted: false, at: keyspace.revision)
        }
    }
}
