internal import EtcdProto

/// Deletes the keys of a range in key order, alone or as part of a transaction.
final class RangeDeletion: SlicedCommand {
    private var rest: KeyRange?
    private var returnsValues: Bool
    private var response = DeleteRangeResponse()

    /// Keys per index lookup. Kept small because large values use up the work budget quickly.
    private static let keysPerRound = 128

    init(_ request: KeyRequest.Deletion, _ keyspace: Keyspace, needsResponse: Bool) {
        keyspace.counters.deletes += 1
        rest = KeyRange(key: request.key.span, rangeEnd: request.rangeEnd.span)
        returnsValues = request.prevKv && needsResponse
    }

    func step(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) -> ApplyResponse? {
        delete(keyspace, &transaction, work: &work).map(ApplyResponse.deleteRange)
    }

    func delete(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) -> DeleteRangeResponse? {
        while let range = rest {
            guard work > 0 else { return nil }
            let limit = min(work, Self.keysPerRound)
            let versions = keyspace.index.versions(range, at: transaction.current, limit: limit)
            for (position, version) in versions.enumerated() {
                let key = version.key
                if returnsValues || keyspace.watchers?.wantsPrevious(of: key.span) == true {
                    let next = { versions[(position + 1)...].map(\.revision) }
                    if keyspace.pauses(&transaction, for: version.revision, then: next()) {
                        rest = KeyRange(from: Array(key), end: range.end)
                        return nil
                    }
                    if !returnsValues { keyspace.touch(version.revision) }
                }
                if returnsValues {
                    let record = keyspace.record(version.revision)
                    work -= record.bytes.count / bytesPerKeyOfWork
                    if let held = transaction.hold(record) {
                        response.prevKvs.append(held)
                    } else {
                        (returnsValues, response.prevKvs) = (false, [])
                    }
                }
                keyspace.delete(key, &transaction)
                work -= 1
                response.deleted += 1
            }
            rest = versions.count == limit ? range.after(versions[limit - 1].key) : nil
        }
        response.header.revision = transaction.current
        return response
    }
}

extension Keyspace {
    /// Counts no deletions of single keys, which the size of a request limits.
    package func mostKeysInRanges(deletedBy request: KeyRequest) -> Int {
        func sum(_ operations: [KeyRequest]) -> Int {
            operations.reduce(0) { $0 + mostKeysInRanges(deletedBy: $1) }
        }
        switch request {
        case .delete(let deletion) where !deletion.rangeEnd.isEmpty:
            let range = KeyRange(key: deletion.key.span, rangeEnd: deletion.rangeEnd.span)
            return index.liveCount(range)
        case .txn(let txn): return min(keyCount, max(sum(txn.success), sum(txn.failure)))
        default: return 0
        }
    }
}
