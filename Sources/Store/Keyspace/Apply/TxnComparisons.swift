internal import EtcdProto

/// The branch chosen for a transaction and for the transactions nested in that branch.
struct TxnChoice {
    let succeeded: Bool
    /// The choices of the nested transactions, in order.
    let nested: [TxnChoice]
}

/// Evaluates the comparisons of a transaction in slices. All of them, those of nested transactions
/// too, look at the keyspace's revision before it.
struct TxnComparisons {
    /// Results so far, in evaluation order. Each slice restarts from the top and reuses them.
    private var results: [Bool] = []
    private var position = 0
    /// The remaining range of the interrupted comparison.
    private var rest: KeyRange?
    private var hasFoundKey = false

    /// Returns nil when `work` is used up first, or the transaction pauses.
    mutating func choose(
        _ request: KeyRequest.Txn,
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) -> TxnChoice? {
        position = 0
        return chooseBranch(request, keyspace, &transaction, &work)
    }

    private mutating func chooseBranch(
        _ request: KeyRequest.Txn,
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        _ work: inout Int
    ) -> TxnChoice? {
        var succeeded = true
        for compare in request.compare where succeeded {
            if position == results.count {
                guard let result = evaluate(compare, keyspace, &transaction, &work) else {
                    return nil
                }
                results.append(result)
            }
            succeeded = results[position]
            position += 1
        }
        var nested: [TxnChoice] = []
        for case .txn(let txn) in request.branch(succeeded) {
            guard let choice = chooseBranch(txn, keyspace, &transaction, &work) else { return nil }
            nested.append(choice)
        }
        return TxnChoice(succeeded: succeeded, nested: nested)
    }

    private mutating func evaluate(
        _ compare: KeyRequest.Comparison,
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        _ work: inout Int
    ) -> Bool? {
        if rest == nil {
            keyspace.counters.ranges += 1
            hasFoundKey = false
        }
        var (holds, found) = (true, hasFoundKey)
        let range = rest ?? KeyRange(key: compare.key.span, rangeEnd: compare.rangeEnd.span)
        let next = keyspace.index.consume(range) { page, position in
            let history = page.histories[position]
            guard holds, work > 0 else { return false }
            if compare.target == .value || compare.target == .lease {
                let revision = keyspace.revision
                func following() -> [Revision] {
                    let rest = KeyRange(from: Array(page.keys[position]), end: range.end)
                    return Array(keyspace.upcoming(in: rest, at: revision).dropFirst())
                }
                let version = history.revision(at: revision)
                if keyspace.pauses(&transaction, for: version, then: following()) { return false }
            }
            work -= 1
            guard let state = CompareState(history, compare.target, keyspace) else { return true }
            work -= state.value.count / bytesPerKeyOfWork
            found = true
            holds = compare.holds(for: state)
            return true
        }
        rest = holds ? next : nil
        hasFoundKey = found
        guard rest == nil else { return nil }
        if found { return holds }
        // A missing value is indistinguishable from an empty one, so comparing it always fails.
        return compare.target == .value ? false : compare.holds(for: CompareState())
    }
}

/// The properties of a key that a transaction can compare; zero for a key that does not exist.
private struct CompareState {
    var version: Int64 = 0
    var createRevision: Int64 = 0
    var modRevision: Int64 = 0
    var lease: Int64 = 0
    var value: ArraySlice<UInt8> = []
}

extension CompareState {
    /// Nil if the key does not exist. Reads the record only for fields that the index lacks.
    init?(_ history: KeyHistory, _ target: Compare.CompareTarget, _ keyspace: Keyspace) {
        guard let revision = history.revision(at: keyspace.revision) else { return nil }
        self.init(
            version: history.version,
            createRevision: history.createRevision,
            modRevision: revision.main
        )
        // An entry that is still being applied may have changed the key.
        let isNewest = revision == history.modified.revision
        guard target == .value || target == .lease || !isNewest else { return }
        let record = keyspace.record(revision)
        version = record.version
        createRevision = record.createRevision
        lease = record.lease
        value = record.value
    }
}

extension KeyRequest.Comparison {
    fileprivate func holds(for state: CompareState) -> Bool {
        switch target {
        case .version: holds(state.version, number)
        case .create: holds(state.createRevision, number)
        case .mod: holds(state.modRevision, number)
        case .lease: holds(state.lease, number)
        case .value: holds(state.value, value)
        // An unknown target compares as equal.
        case .UNRECOGNIZED: holds(0, 0)
        }
    }

    private func holds(_ left: Int64, _ right: Int64) -> Bool {
        holds(isEqual: left == right, isGreater: left > right)
    }

    private func holds(_ left: ArraySlice<UInt8>, _ right: ArraySlice<UInt8>) -> Bool {
        holds(
            isEqual: left.span.isEqual(to: right.span),
            isGreater: right.span.precedes(left.span)
        )
    }

    private func holds(isEqual: Bool, isGreater: Bool) -> Bool {
        switch result {
        case .equal: isEqual
        case .notEqual: !isEqual
        case .greater: isGreater
        case .less: !isEqual && !isGreater
        case .UNRECOGNIZED: true
        }
    }
}
