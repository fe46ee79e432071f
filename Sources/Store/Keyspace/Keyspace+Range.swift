package import EtcdProto
internal import FoundationEssentials

extension Keyspace {
    /// Reads a range at the current or an older revision. Of the header only the revision is set.
    package func range(_ request: RangeRequest) throws(EtcdError) -> RangeResponse {
        try rows(request).response
    }

    /// The same with records as they are stored, for a caller that encodes the response. It
    /// reads everything at once: see `RangeWalk` for how to do that in steps.
    package func rows(_ request: RangeRequest) throws(EtcdError) -> RangeRows {
        try rows(request, current: revision)
    }

    /// - Parameter current: The revision to take as the newest; within a transaction that has
    ///   changed something, the one that it makes.
    func rows(_ request: RangeRequest, current: Int64) throws(EtcdError) -> RangeRows {
        counters.ranges += 1
        guard !request.rangeEnd.isEmpty || request.countOnly else {
            return try single(request, current: current)
        }
        var walk = try RangeWalk(request, self, current: current)
        guard let records = try walk.step(self, keys: .max) else {
            fatalError("unlimited index scan did not finish")
        }
        return records.rows(self)
    }

    /// Passes the record of a single key, if it exists, as the response holds it. For requests
    /// that are `isAnsweredInKeyOrder` and not `countOnly`.
    package func get(_ request: RangeRequest, _ body: RecordParts) throws(EtcdError) {
        counters.ranges += 1
        guard let version = try findVersion(for: request, current: revision) else { return }
        withRecord(version) { record, fields in
            fields.split(record, omittingValue: request.keysOnly, body)
        }
    }

    func revisionToRead(_ request: RangeRequest, current: Int64) throws(EtcdError) -> Int64 {
        guard request.revision <= current else { throw .futureRev }
        let revision = request.revision > 0 ? request.revision : current
        guard revision >= compactRevision else { throw .compacted }
        return revision
    }

    private func findVersion(for request: RangeRequest, current: Int64) throws(EtcdError)
        -> Revision?
    {
        let revision = try revisionToRead(request, current: current)
        let key = request.key
        return index.revision(of: key.span, at: revision)
    }

    private func single(_ request: RangeRequest, current: Int64) throws(EtcdError) -> RangeRows {
        guard let version = try findVersion(for: request, current: current) else {
            return RangeRows(revision: current, count: 0)
        }
        var rows = RangeRows(revision: current, count: 1)
        rows.take([record(version)], for: request)
        return rows
    }

    /// The changes of a key since a revision that are not compacted; of each revision the last.
    package func changes(of key: [UInt8], since revision: Int64) -> [RecordKey] {
        index.history(key.span)?.since(revision) ?? []
    }
}
