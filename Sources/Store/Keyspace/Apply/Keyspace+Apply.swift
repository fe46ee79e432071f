package import EtcdProto

extension Keyspace {
    /// Applies the command of an entry. The outcome is the same on every member, whatever the
    /// command holds; one that fails changes nothing.
    package func apply(_ request: InternalRaftRequest, index: UInt64, term: UInt64) -> Outcome {
        var work = Int.max
        guard let request = try? LogRequest(request) else {
            fatalError("entry \(index) is too large or too deep for the log")
        }
        guard let outcome = begin(request, index: index, term: term, work: &work) else {
            fatalError("entry \(index) did not finish without a limit")
        }
        return outcome
    }

    /// Like `apply`, but returns nil when `work` is used up first, or the entry needs a prefetch.
    /// `resume` then continues. Until it has finished, reads see the state before the entry, and no
    /// batch is sealed.
    ///
    /// - Parameters:
    ///   - needsResponse: If false, the response leaves out all records, and a transaction's
    ///     operations.
    ///   - work: About how many keys may be handled; reduced by those that were.
    package func begin(
        _ request: LogRequest,
        index: UInt64,
        term: UInt64,
        needsResponse: Bool = true,
        work: inout Int
    ) -> Outcome? {
        advance(to: index, term: term)
        var transaction = Transaction(
            base: revision,
            mayPause: work < .max,
            mostHeldBytes: needsResponse ? min(mostHeldBytes, roomForResponse()) : 0
        )
        do throws(EtcdError) {
            if let refusal = refusal(of: request) { throw refusal }
            try authorize(request)
            guard let command = try slicedCommand(request, needsResponse) else {
                let response = try perform(request, &transaction)
                return finish(transaction, response)
            }
            unfinished = UnfinishedEntry(command, transaction, openBytes: pending.open.byteCount)
        } catch {
            return Outcome(.failure(error))
        }
        return resume(work: &work)
    }

    /// Continues the entry for which `begin` returned nil.
    package func resume(work: inout Int) -> Outcome? {
        guard let entry = unfinished else { fatalError("no entry is being applied") }
        do throws(EtcdError) {
            let response = try entry.command.step(self, &entry.transaction, work: &work)
            if response == nil || hasPartialWrites {
                pending.noteSlicedEntry(pending.open.byteCount - entry.openBytes)
            }
            hasPartialWrites = response == nil && !entry.transaction.changes.isEmpty
            guard let response else { return nil }
            unfinished = nil
            return finish(entry.transaction, response)
        } catch {
            rollBack(entry.transaction)
            hasPartialWrites = false
            unfinished = nil
            return Outcome(.failure(error))
        }
    }

    /// Returns the unfinished entry's changes since the last call, unless it may still roll back.
    /// The entry's final outcome includes them again.
    package func takeEarlyChanges() -> [Change] {
        guard let entry = unfinished, !entry.command.mayRollBack else { return [] }
        defer { entry.reportedChanges = entry.transaction.changes.count }
        return entry.transaction.changes.dropFirst(entry.reportedChanges).map { $0 }
    }

    private func finish(_ transaction: Transaction, _ response: ApplyResponse) -> Outcome {
        revision = transaction.current
        var outcome = Outcome(.success(response), changes: transaction.changes)
        outcome.isResponseCut = transaction.isResponseCut
        return outcome
    }

    private func slicedCommand(
        _ request: LogRequest,
        _ needsResponse: Bool
    ) throws(EtcdError) -> (any SlicedCommand)? {
        switch request.content {
        case .keys(.put(let put)): isCold ? PausablePut(put) : nil
        case .keys(.txn(let txn)): TxnExecution(txn, self, needsResponse: needsResponse)
        case .keys(.delete(let deletion)):
            RangeDeletion(deletion, self, needsResponse: needsResponse)
        case .other(let other) where other.hasLeaseRevoke:
            try LeaseRevocation(other.leaseRevoke, self)
        case .keys, .other: nil
        }
    }

    /// Undoes the changes of a failed transaction. Most errors are caught before the first write,
    /// so this is rare: an `ignoreValue` put of a key that the same transaction deleted.
    private func rollBack(_ transaction: Transaction) {
        for change in transaction.changes.reversed() {
            guard let key = Record(change.record)?.key, let history = index.history(key.span) else {
                fatalError("a change of revision \(change.revision) is not in the index")
            }
            var before: Record?
            if history.count > 1, !history[history.count - 2].isTombstone {
                before = record(history[history.count - 2].revision)
            }
            index.undo(
                key.span,
                version: before?.version ?? 0,
                createRevision: before?.createRevision ?? 0
            )
            leases.attach(Array(key), to: before?.lease ?? 0)
        }
        pending.removeLast(transaction.changes.count)
    }

    /// Applies a command that is not sliced. A failed command changes nothing.
    private func perform(
        _ request: LogRequest,
        _ transaction: inout Transaction
    ) throws(EtcdError) -> ApplyResponse {
        switch request.content {
        case .keys(.put(let request)):
            try checkLease(request)
            return .put(try put(request, &transaction))
        case .keys(.range(let request)): return .range(try range(request))
        case .keys: return .none
        case .other(let other): return try perform(other)
        }
    }

    private func perform(_ request: InternalRaftRequest) throws(EtcdError) -> ApplyResponse {
        if request.hasCompaction {
            try schedule(compactionAt: request.compaction.revision)
            var response = CompactionResponse()
            response.header.revision = revision
            return .compaction(response)
        }
        if request.hasAlarm { return .alarm(perform(request.alarm)) }
        if request.hasLeaseGrant { return .leaseGrant(try grant(request.leaseGrant)) }
        if request.hasLeaseCheckpoint {
            return .leaseCheckpoint(checkpoint(request.leaseCheckpoint))
        }
        if let response = try performAuth(request) { return .auth(response) }
        if let command = request.unsupportedCommand { throw .unsupported(command) }
        return .none
    }

    func put(
        _ request: KeyRequest.Put,
        _ transaction: inout Transaction
    ) throws(EtcdError) -> PutResponse {
        let key = request.key
        var previous: Record?
        let version = self.previous(for: request, at: transaction.current)
        if request.readsPrevious {
            previous = version.map(record)
            if previous == nil, request.ignoreValue || request.ignoreLease { throw .keyNotFound }
        } else {
            touch(version)
        }
        counters.puts += 1
        counters.putBytes += key.count + request.value.count
        let revision = transaction.next
        let lease = request.ignoreLease ? previous?.lease ?? 0 : request.lease
        let history = index.put(key.span, revision, hasLease: lease != 0)
        let bytes = Record.encode(
            key: key,
            value: request.ignoreValue ? previous?.value ?? [] : request.value,
            createRevision: history.createRevision,
            modRevision: revision.main,
            version: history.version,
            lease: lease
        )
        pending.append(RecordKey(revision), bytes)
        transaction.add(Change(revision: revision, isTombstone: false, record: bytes))
        if lease != 0 || !leases.isWithoutKeys { leases.attach(Array(key), to: lease) }
        var response = PutResponse()
        response.header.revision = revision.main
        if request.prevKv, let previous, let held = transaction.hold(previous) {
            response.prevKv = held
        }
        return response
    }

    /// The size of the values that the request's puts would write again for `ignore_value`.
    package func mostBytes(keptBy request: KeyRequest) -> Int {
        func sum(_ operations: [KeyRequest]) -> Int {
            operations.reduce(0) { $0 + mostBytes(keptBy: $1) }
        }
        switch request {
        case .put(let put) where put.ignoreValue:
            guard let version = previous(for: put, at: revision) else { return 0 }
            var size = 0
            withRecord(version) { _, fields in size = fields.value.count }
            return size
        case .txn(let txn): return max(sum(txn.success), sum(txn.failure))
        default: return 0
        }
    }

    /// Deletes a key that exists.
    func delete(_ key: ArraySlice<UInt8>, _ transaction: inout Transaction) {
        let revision = transaction.next
        guard index.delete(key.span, revision) else {
            fatalError("key to delete is missing from the index")
        }
        let bytes = Record.encode(key: key)
        pending.append(RecordKey(revision, isTombstone: true), bytes)
        transaction.add(Change(revision: revision, isTombstone: true, record: bytes))
        if !leases.isWithoutKeys { leases.detach(Array(key)) }
    }
}

/// A put while the cache is cold.
private final class PausablePut: SlicedCommand {
    private let request: KeyRequest.Put

    init(_ request: KeyRequest.Put) { self.request = request }

    func step(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) throws(EtcdError) -> ApplyResponse? {
        try keyspace.checkLease(request)
        let previous = keyspace.previous(for: request, at: transaction.current)
        if keyspace.pauses(&transaction, for: previous) { return nil }
        return .put(try keyspace.put(request, &transaction))
    }
}

extension InternalRaftRequest {
    /// A description of the request's command, if the keyspace does not support it.
    fileprivate var unsupportedCommand: String? {
        if hasV2 { return "a v2 request" }
        if hasClusterVersionSet || hasClusterMemberAttrSet || hasDowngradeInfoSet {
            return "a membership command in the keyspace"
        }
        return hasDowngradeVersionTest ? "a downgrade test command" : nil
    }
}
