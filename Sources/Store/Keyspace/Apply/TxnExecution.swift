internal import EtcdProto
internal import FoundationEssentials

/// Runs a transaction: chooses its branches, checks them, then runs their operations in order.
final class TxnExecution: SlicedCommand {
    private let request: TxnRequest
    private let needsResponse: Bool
    private var comparisons = TxnComparisons()
    private var choice: TxnChoice?
    /// The operations of the chosen branches, with those of nested transactions in their place.
    private var operations: [RequestOp] = []
    /// One for each operation that has finished.
    private var responses: [ResponseOp] = []
    private var deletion: RangeDeletion?
    private var reading: TxnRange?
    private(set) var mayRollBack = false

    init(_ request: TxnRequest, _ keyspace: Keyspace, needsResponse: Bool) {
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
        while responses.count < operations.count {
            let operation = operations[responses.count]
            guard let response = try run(operation, keyspace, &transaction, &work) else {
                return nil
            }
            responses.append(response)
        }
        var unused = responses[...]
        var response = Self.assemble(request, choice, &unused)
        response.header.revision = transaction.current
        return .txn(response)
    }

    private func collectOperations(of request: TxnRequest, _ choice: TxnChoice) {
        var nested = choice.nested[...]
        for operation in request.branch(choice.succeeded) {
            if case .requestTxn(let txn) = operation.request {
                collectOperations(of: txn, nested.removeFirst())
                continue
            }
            // Such a put fails if the transaction has deleted its key.
            if case .requestPut(let put) = operation.request, put.ignoreValue || put.ignoreLease {
                mayRollBack = true
            }
            operations.append(operation)
        }
    }

    /// Returns nil when the operation needs another slice.
    private func run(
        _ operation: RequestOp,
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        _ work: inout Int
    ) throws(EtcdError) -> ResponseOp? {
        var response = ResponseOp()
        switch operation.request {
        case .requestPut(let put):
            if keyspace.isCold {
                let previous = keyspace.previous(for: put, at: transaction.current)
                if keyspace.pauses(&transaction, for: previous) { return nil }
            }
            response.responsePut = try keyspace.put(put, &transaction)
        case .requestDeleteRange(let request):
            let current = deletion ?? RangeDeletion(request, keyspace, needsResponse: needsResponse)
            deletion = current
            guard let done = current.delete(keyspace, &transaction, work: &work) else { return nil }
            deletion = nil
            response.responseDeleteRange = done
        case .requestRange where !needsResponse: break
        case .requestRange where transaction.responseBytes > keyspace.mostHeldBytes: reading = nil
        case .requestRange(let range) where range.rangeEnd.isEmpty:
            if keyspace.isCold, !range.countOnly {
                let version = try keyspace.findVersion(for: range, current: transaction.current)
                if keyspace.pauses(&transaction, for: version) { return nil }
            }
            response.responseRange = try keyspace.rows(range, current: transaction.current).response
        case .requestRange(let range):
            if reading == nil { reading = try TxnRange(range, keyspace, transaction.current) }
            guard let done = try reading?.read(keyspace, &transaction, work: &work) else {
                return nil
            }
            reading = nil
            response.responseRange = done
        case .requestTxn, nil: break
        }
        return response
    }

    /// Nested responses carry an empty header.
    private static func assemble(
        _ request: TxnRequest,
        _ choice: TxnChoice,
        _ responses: inout ArraySlice<ResponseOp>
    ) -> TxnResponse {
        var response = TxnResponse()
        response.header = ResponseHeader()
        response.succeeded = choice.succeeded
        var nested = choice.nested[...]
        for operation in request.branch(choice.succeeded) {
            guard case .requestTxn(let txn) = operation.request else {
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
        var size = 0
        let isFinished = records?.read(keyspace, bytes: bytes, pauses: pauses) { first, second in
            guard let record = Record([UInt8](copying: first) + [UInt8](copying: second)) else {
                fatalError("cannot decode a record of a range")
            }
            response.kvs.append(record.keyValue)
            work -= 1 + record.bytes.count / bytesPerKeyOfWork
            size += record.bytes.count
        }
        transaction.responseBytes += size + (records?.abandonedBytes ?? 0)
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
