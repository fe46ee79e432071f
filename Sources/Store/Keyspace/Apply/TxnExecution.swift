internal import EtcdProto
internal import FoundationEssentials

/// Runs a transaction: chooses its branches, checks them, then runs their operations in order.
final class TxnExecution: SlicedCommand {
    private let request: KeyRequest.Txn
    private let needsResponse: Bool
    private var comparisons = TxnComparisons()
    private var choice: TxnChoice?
    /// The operations of the chosen branches, with those of nested transactions in their place.
    private var operations: [KeyRequest] = []
    private var finishedCount = 0
    /// One for each operation that has finished, if the response is needed.
    private var responses: [ResponseOp] = []
    private var deletion: RangeDeletion?
    private var reading: TxnRange?
    private(set) var mayRollBack = false

    init(_ request: KeyRequest.Txn, _ keyspace: Keyspace, needsResponse: Bool) {
        keyspace.counters.transactions += 1
        self.request = request
        self.needsResponse = needsResponse
    }

    func step(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) throws(EtcdError) -> ApplyResponse? {
        if choice == nil,
            let chosen = comparisons.choose(request, keyspace, &transaction, work: &work)
        {
            try keyspace.check(request, chosen)
            collectOperations(of: request, chosen)
            choice = chosen
        }
        guard let choice else { return nil }
        if needsResponse { responses.reserveCapacity(operations.count) }
        while finishedCount < operations.count {
            guard try run(operations[finishedCount], keyspace, &transaction, &work) else {
                return nil
            }
            finishedCount += 1
        }
        var unused = responses[...]
        var response = needsResponse ? Self.assemble(request, choice, &unused) : TxnResponse()
        response.header.revision = transaction.current
        return .txn(response)
    }

    private func collectOperations(of request: KeyRequest.Txn, _ choice: TxnChoice) {
        var nested = choice.nested[...]
        let branch = request.branch(choice.succeeded)
        operations.reserveCapacity(branch.count)
        for operation in branch {
            if case .txn(let txn) = operation {
                collectOperations(of: txn, nested.removeFirst())
                continue
            }
            // Such a put fails if the transaction has deleted its key.
            if case .put(let put) = operation, put.ignoreValue || put.ignoreLease {
                mayRollBack = true
            }
            operations.append(operation)
        }
    }

    /// Returns false when the operation needs another slice.
    private func run(
        _ operation: KeyRequest,
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        _ work: inout Int
    ) throws(EtcdError) -> Bool {
        switch operation {
        case .put(let put):
            if keyspace.isCold {
                let previous = keyspace.previous(for: put, at: transaction.current)
                if keyspace.pauses(&transaction, for: previous) { return false }
            }
            let done = try keyspace.put(put, &transaction)
            add(.responsePut(done))
        case .delete(let request):
            let current = deletion ?? RangeDeletion(request, keyspace, needsResponse: needsResponse)
            deletion = current
            guard let done = current.delete(keyspace, &transaction, work: &work) else {
                return false
            }
            deletion = nil
            add(.responseDeleteRange(done))
        case .range where !needsResponse || transaction.isResponseCut:
            reading = nil
            add(nil)
        case .range(let range) where range.rangeEnd.isEmpty:
            if keyspace.isCold, !range.countOnly {
                let version = try keyspace.findVersion(for: range, current: transaction.current)
                if keyspace.pauses(&transaction, for: version) { return false }
            }
            let done = transaction.hold(try keyspace.rows(range, current: transaction.current))
            add(.responseRange(done))
        case .range(let range):
            if reading == nil { reading = try TxnRange(range, keyspace, transaction.current) }
            guard let done = try reading?.read(keyspace, &transaction, work: &work) else {
                return false
            }
            reading = nil
            add(.responseRange(done))
        case .txn, .empty: add(nil)
        }
        return true
    }

    private func add(_ result: @autoclosure () -> ResponseOp.OneOf_Response?) {
        guard needsResponse else { return }
        var response = ResponseOp()
        response.response = result()
        responses.append(response)
    }

    /// Nested responses carry an empty header.
    private static func assemble(
        _ request: KeyRequest.Txn,
        _ choice: TxnChoice,
        _ responses: inout ArraySlice<ResponseOp>
    ) -> TxnResponse {
        var response = TxnResponse()
        response.header = ResponseHeader()
        response.succeeded = choice.succeeded
        let branch = request.branch(choice.succeeded)
        guard !choice.nested.isEmpty else {
            // Shares the storage, if these are all.
            response.responses = Array(responses.prefix(branch.count))
            responses.removeFirst(branch.count)
            return response
        }
        var nested = choice.nested[...]
        for operation in branch {
            guard case .txn(let txn) = operation else {
                response.responses.append(responses.removeFirst())
                continue
            }
            var inner = ResponseOp()
            inner.responseTxn = assemble(txn, nested.removeFirst(), &responses)
            response.responses.append(inner)
        }
        return response
    }
}

/// Reads a range within a transaction, in slices.
private final class TxnRange {
    private var walk: RangeWalk
    private var records: RangeRecords?
    private var response = RangeResponse()

    init(_ request: RangeRequest, _ keyspace: Keyspace, _ current: Int64) throws(EtcdError) {
        keyspace.counters.ranges += 1
        walk = try RangeWalk(request, keyspace, current: current)
    }

    func read(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) throws(EtcdError) -> RangeResponse? {
        guard work > 0 else { return nil }
        if records == nil { records = try walk.step(keyspace, keys: work) }
        let bytes = min(work, .max / bytesPerKeyOfWork) * bytesPerKeyOfWork
        let pauses = transaction.mayPause
        let isFinished = records?.read(keyspace, bytes: bytes, pauses: pauses) { first, second in
            let record = Record(joining: first, second)
            if let held = transaction.hold(record) { response.kvs.append(held) }
            work -= 1 + record.bytes.count / bytesPerKeyOfWork
        }
        if records?.abandonedBytes ?? 0 > 0 { transaction.isResponseCut = true }
        guard isFinished == true, let records else {
            if let next = records?.upcoming {
                _ = keyspace.pauses(&transaction, for: next.first, then: Array(next.dropFirst()))
            }
            work = min(work, 0)
            return nil
        }
        response.header.revision = records.current
        response.more = records.hasMore
        response.count = Int64(records.count)
        return response
    }
}
