package import EtcdProto
internal import FoundationEssentials

extension Keyspace {
    /// Serves a read-only transaction without a log entry. See `TxnRequest.isReadOnly`.
    package func read(_ request: TxnRequest) throws(EtcdError) -> TxnResponse {
        guard let response = try read(request, mayPause: false) else {
            fatalError("transaction did not finish without a limit")
        }
        return response
    }

    /// With `mayPause`, returns nil instead of waiting for the disk; see `prefetch(for:)`.
    package func read(_ request: TxnRequest, mayPause: Bool) throws(EtcdError) -> TxnResponse? {
        guard request.isReadOnly else { fatalError("write transaction on the read-only path") }
        var transaction = Transaction(base: revision, mayPause: mayPause)
        var work = Int.max
        let execution = TxnExecution(request, self, needsResponse: true)
        guard case .txn(let response) = try execution.step(self, &transaction, work: &work) else {
            return nil
        }
        return response
    }

    /// Evaluates the comparisons of a read-only transaction, and returns the ranges of the chosen
    /// branch. Each names its revision, so that they can be read after further writes.
    package func ranges(
        of request: TxnRequest
    ) throws(EtcdError) -> (succeeded: Bool, ranges: [RangeRequest]) {
        guard request.isReadOnly else { fatalError("write transaction on the read-only path") }
        counters.transactions += 1
        var (comparisons, work) = (TxnComparisons(), Int.max)
        var transaction = Transaction(base: revision, mayPause: false)
        guard let choice = comparisons.choose(request, self, &transaction, work: &work) else {
            fatalError("comparisons did not finish without a limit")
        }
        try check(request, choice)
        var ranges = request.branch(choice.succeeded).map(\.requestRange)
        for position in ranges.indices where ranges[position].revision <= 0 {
            ranges[position].revision = revision
        }
        return (choice.succeeded, ranges)
    }

    /// Checks the whole chosen branch, before the first write.
    func check(_ request: TxnRequest, _ choice: TxnChoice) throws(EtcdError) {
        var nested = choice.nested[...]
        for operation in request.branch(choice.succeeded) {
            switch operation.request {
            case .requestRange(let range): try checkRevision(range)
            case .requestPut(let put):
                if put.ignoreValue || put.ignoreLease {
                    let key = put.key
                    guard index.history(key.span)?.isLive == true else { throw .keyNotFound }
                }
                try checkLease(put)
            case .requestTxn(let txn):
                if let first = nested.popFirst() { try check(txn, first) }
            case .requestDeleteRange, nil: break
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

extension TxnRequest {
    func branch(_ succeeded: Bool) -> [RequestOp] { succeeded ? success : failure }

    /// Whether both branches only read: then no entry is needed.
    package var isReadOnly: Bool {
        (success + failure).allSatisfy { $0.range != nil }
    }

    /// Whether both branches hold only serializable reads: then no quorum is needed.
    package var isSerializable: Bool {
        (success + failure).allSatisfy { $0.range?.serializable == true }
    }
}

extension RequestOp {
    fileprivate var range: RangeRequest? {
        guard case .requestRange(let range) = request else { return nil }
        return range
    }
}
