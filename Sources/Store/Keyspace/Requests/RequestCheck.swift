package import EtcdProto
internal import FoundationEssentials

/// Request validation that does not depend on stored data. It runs before a request is proposed, in
/// etcd's order and with etcd's errors.
extension Keyspace {
    package func check(_ request: RangeRequest) throws(EtcdError) {
        guard !request.key.isEmpty else { throw .emptyKey }
        if case .UNRECOGNIZED = request.sortOrder { throw .invalidSortOption }
        if case .UNRECOGNIZED = request.sortTarget { throw .invalidSortOption }
    }

    /// - Parameter maxOps: The limit on comparisons, and on operations per branch. Each level
    ///   subtracts its longest list from the limit for nested levels, which also bounds the depth.
    package func check(_ request: KeyRequest, maxOps: Int) throws(EtcdError) {
        try checkFields(request, maxOps)
        guard case .txn(let txn) = request else { return }
        try TouchedKeys.check(txn.success)
        try TouchedKeys.check(txn.failure)
    }

    private func checkFields(_ request: KeyRequest, _ maxOps: Int) throws(EtcdError) {
        switch request {
        case .range(let range): try check(range)
        case .put(let put):
            guard !put.key.isEmpty else { throw .emptyKey }
            if put.ignoreValue, !put.value.isEmpty { throw .valueProvided }
            if put.ignoreLease, put.lease != 0 { throw .leaseProvided }
        case .delete(let deletion):
            guard !deletion.key.isEmpty else { throw .emptyKey }
        case .txn(let txn):
            let widest = max(txn.compare.count, txn.success.count, txn.failure.count)
            guard widest <= maxOps else { throw .tooManyOps }
            for compare in txn.compare where compare.key.isEmpty { throw .emptyKey }
            for operation in txn.success { try checkFields(operation, maxOps - widest) }
            for operation in txn.failure { try checkFields(operation, maxOps - widest) }
        case .empty: throw .keyNotFound
        }
    }
}
