package import EtcdProto
internal import FoundationEssentials

/// Permission checks for requests, and auth commands from the log.
extension Keyspace {
    /// Checks a log entry against the user in its header. The proposing member alone checks
    /// compactions, alarms and lease grants, as in etcd.
    func authorize(_ request: LogRequest) throws(EtcdError) {
        guard auth.isEnabled, !ignoresAuth else { return }
        switch request.content {
        case .keys(let keys): try authorize(keys, by: request.identity)
        case .other(let other) where other.hasLeaseRevoke:
            try authorize(.write, keysOf: LeaseID(other.leaseRevoke.id), by: request.identity)
        case .other: break
        }
    }

    package func authorize(_ range: RangeRequest, by identity: AuthIdentity) throws(EtcdError) {
        try authorize(range, auth.permissions(of: identity))
    }

    /// Checks a transaction's comparisons and both branches at every depth, whichever will run.
    package func authorize(_ request: KeyRequest, by identity: AuthIdentity) throws(EtcdError) {
        guard auth.isEnabled else { return }
        try authorize(request, identity, auth.permissions(of: identity))
    }

    /// Requires access to every key that is attached to a lease. An unknown lease passes.
    package func authorize(
        _ access: AuthStore.Access,
        keysOf lease: LeaseID,
        by identity: AuthIdentity
    ) throws(EtcdError) {
        guard auth.rootDenial(identity) != nil else { return }
        let permissions = auth.permissions(of: identity)
        for key in leases[lease]?.keys ?? [] { try permissions.check(access, key.span) }
    }

    private func authorize(_ range: RangeRequest, _ permissions: Permissions) throws(EtcdError) {
        let (key, end) = (range.key, range.rangeEnd)
        try permissions.check(.read, key.span, to: end.span)
    }

    private func authorize(
        _ request: KeyRequest,
        _ identity: AuthIdentity,
        _ permissions: Permissions
    ) throws(EtcdError) {
        switch request {
        case .range(let range): try authorize(range, permissions)
        case .put(let put):
            try permissions.check(.write, put.key.span)
            if put.lease != 0 { try authorize(.write, keysOf: LeaseID(put.lease), by: identity) }
            if put.prevKv { try permissions.check(.read, put.key.span) }
        case .delete(let deletion):
            let (key, end) = (deletion.key, deletion.rangeEnd)
            try permissions.check(.write, key.span, to: end.span)
            if deletion.prevKv { try permissions.check(.read, key.span, to: end.span) }
        case .txn(let txn):
            for compare in txn.compare {
                try permissions.check(.read, compare.key.span, to: compare.rangeEnd.span)
            }
            for operation in txn.success { try authorize(operation, identity, permissions) }
            for operation in txn.failure { try authorize(operation, identity, permissions) }
        case .empty: break
        }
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
