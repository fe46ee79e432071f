package import EtcdProto

extension Keyspace {
    /// Serves a read-only transaction without a log entry. See `KeyRequest.Txn.isReadOnly`.
    package func read(_ request: KeyRequest.Txn) throws(EtcdError) -> TxnResponse {
        guard let response = try read(request, mayPause: false) else {
            fatalError("transaction did not finish without a limit")
        }
        return response
    }

    /// With `mayPause`, returns nil instead of waiting for the disk; see `prefetch(for:)`.
    ///
    /// - Throws: `responseTooLarge` if its records exceed `mostBytes`.
    package func read(_ request: KeyRequest.Txn, mayPause: Bool, mostBytes: Int = .max)
        throws(EtcdError) -> TxnResponse?
    {
        guard request.isReadOnly else { fatalError("write transaction on the read-only path") }
        var transaction = Transaction(base: revision, mayPause: mayPause, mostHeldBytes: mostBytes)
        var work = Int.max
        let execution = TxnExecution(request, self, needsResponse: true)
        guard case .txn(let response) = try execution.step(self, &transaction, work: &work) else {
            return nil
        }
        if transaction.isResponseCut { throw .responseTooLarge }
        return response
    }

    /// Evaluates the comparisons of a read-only transaction, and returns the ranges of the chosen
    /// branch. Each names its revision, so that they can be read after further writes.
    package func ranges(
        of request: KeyRequest.Txn
    ) throws(EtcdError) -> (succeeded: Bool, ranges: [RangeRequest]) {
        guard request.isReadOnly else { fatalError("write transaction on the read-only path") }
        counters.transactions += 1
        var (comparisons, work) = (TxnComparisons(), Int.max)
        var transaction = Transaction(base: revision, mayPause: false)
        guard let choice = comparisons.choose(request, self, &transaction, work: &work) else {
            fatalError("comparisons did not finish without a limit")
        }
        try check(request, choice)
        var ranges: [RangeRequest] = []
        for case .range(var range) in request.branch(choice.succeeded) {
            if range.revision <= 0 { range.revision = revision }
            ranges.append(range)
        }
        return (choice.succeeded, ranges)
    }

    /// Checks the whole chosen branch, before the first write.
    func check(_ request: KeyRequest.Txn, _ choice: TxnChoice) throws(EtcdError) {
        var nested = choice.nested[...]
        for operation in request.branch(choice.succeeded) {
            switch operation {
            case .range(let range): try checkRevision(range)
            case .put(let put):
                if put.ignoreValue || put.ignoreLease {
                    guard index.history(put.key.span)?.isLive == true else { throw .keyNotFound }
                }
                try checkLease(put)
            case .txn(let txn):
                if let first = nested.popFirst() { try check(txn, first) }
            case .delete, .empty: break
            }
        }
    }

    /// Stricter than for a standalone range: a negative revision counts as compacted.
    private func checkRevision(_ request: RangeRequest) throws(EtcdError) {
        guard request.revision != 0 else { return }
        guard request.revision <= revision else { throw .futureRev }
        guard request.revision >= compactRevision else { throw .compacted }
    }
}
