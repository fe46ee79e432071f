package import EtcdProto
internal import FoundationEssentials

/// Permission checks for requests, and auth commands from the log.
extension Keyspace {
    /// Checks a log entry against the user in its header. The proposing member alone checks
    /// compactions, alarms and lease grants, as in etcd.
    func authorize(_ request: InternalRaftRequest) throws(EtcdError) {
        guard auth.isEnabled, !ignoresAuth else { return }
        let identity = request.identity
        if request.hasRange { return try authorize(request.range, by: identity) }
        if request.hasPut { return try authorize(request.put, by: identity) }
        if request.hasDeleteRange { return try authorize(request.deleteRange, by: identity) }
        if request.hasTxn { return try authorize(request.txn, by: identity) }
        if request.hasLeaseRevoke {
            try authorize(.write, keysOf: LeaseID(request.leaseRevoke.id), by: identity)
        }
    }

    package func authorize(_ range: RangeRequest, by identity: AuthIdentity) throws(EtcdError) {
        try auth.check(.read, KeyRange(key: range.key, rangeEnd: range.rangeEnd), by: identity)
    }

    /// Checks the comparisons and both branches at every depth, whichever branch will run.
    package func authorize(_ txn: TxnRequest, by identity: AuthIdentity) throws(EtcdError) {
        guard auth.isEnabled else { return }
        for compare in txn.compare {
            let range = KeyRange(key: compare.key, rangeEnd: compare.rangeEnd)
            try auth.check(.read, range, by: identity)
        }
        for operation in txn.success + txn.failure {
            switch operation.request {
            case .requestRange(let range): try authorize(range, by: identity)
            case .requestPut(let put): try authorize(put, by: identity)
            case .requestDeleteRange(let deletion): try authorize(deletion, by: identity)
            case .requestTxn(let nested): try authorize(nested, by: identity)
            case nil: break
            }
        }
    }

    /// Requires access to every key that is attached to a lease. An unknown lease passes.
    package func authorize(
        _ access: AuthStore.Access,
        keysOf lease: LeaseID,
        by identity: AuthIdentity
    ) throws(EtcdError) {
        guard auth.rootDenial(identity) != nil else { return }
        for key in leases[lease]?.keys ?? [] {
            try auth.check(access, KeyRange(from: key, end: .single), by: identity)
        }
    }

    private func authorize(_ put: PutRequest, by identity: AuthIdentity) throws(EtcdError) {
        let key = KeyRange(from: Array(put.key), end: .single)
        try auth.check(.write, key, by: identity)
        if put.lease != 0 { try authorize(.write, keysOf: LeaseID(put.lease), by: identity) }
        if put.prevKv { try auth.check(.read, key, by: identity) }
    }

    private func authorize(
        _ deletion: DeleteRangeRequest,
        by identity: AuthIdentity
    ) throws(EtcdError) {
        let range = KeyRange(key: deletion.key, rangeEnd: deletion.rangeEnd)
        try auth.check(.write, range, by: identity)
        if deletion.prevKv { try auth.check(.read, range, by: identity) }
    }

    /// Nil if the entry holds no auth command.
    func performAuth(_ request: InternalRaftRequest) throws(EtcdError) -> AuthResponse? {
        guard !ignoresAuth else { return nil }
        let response = try auth.perform(request, index: consistentIndex)
        for row in auth.takeWrites() { write(row.bucket, row.key, row.value) }
        return response
    }

    /// Writes the initial auth revision, unless there is one; call it while applying an entry.
    /// etcd reads a snapshot without that row as revision 0, and would stay one behind.
    package func recordAuthRevision() {
        guard buckets[.auth, AuthStore.revisionKey] == nil else { return }
        write(.auth, AuthStore.revisionKey, [UInt8](bigEndian: auth.revision))
    }
}
