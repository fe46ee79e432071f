package import EtcdProto
internal import FoundationEssentials

extension Keyspace {
    /// Reads a range at the current or an older revision. Of the header only the revision is set.
    package func range(_ request: RangeRequest) throws(EtcdError) -> RangeResponse {
        try rows(request).response
    }

    /// Like `range`, but returns the stored records, for a caller that encodes the response itself.
    /// This reads everything at once; `RangeWalk` does it in steps.
    package func rows(_ request: RangeRequest) throws(EtcdError) -> RangeRows {
        try rows(request, current: revision)
    }

    /// - Parameter current: The revision to treat as the newest. In a transaction that has made
    ///   changes, this is the revision being created.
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
        withRecord(version, needsValue: !request.keysOnly) { record, fields in
            fields.split(record, omittingValue: request.keysOnly, body)
        }
    }

    func revisionToRead(_ request: RangeRequest, current: Int64) throws(EtcdError) -> Int64 {
        guard request.revision <= current else { throw .futureRev }
        let revision = request.revision > 0 ? request.revision : current
        guard revision >= compactRevision else { throw .compacted }
        return revision
    }

    func findVersion(for request: RangeRequest, current: Int64) throws(EtcdError) -> Revision? {
        let revision = try revisionToRead(request, current: current)
        let key = request.key
        return index.revision(of: key.span, at: revision)
    }

    private func single(_ request: RangeRequest, current: Int64) throws(EtcdError) -> RangeRows {
        guard let version = try findVersion(for: request, current: current) else {
            return RangeRows(revision: current, count: 0)
        }
        let (found, filter) = (record(version), RevisionFilter(request))
        guard filter.admits(modRevision: found.modRevision),
            filter.admits(createRevision: found.createRevision)
        else { return RangeRows(revision: current, count: 1) }
        let records = [request.keysOnly ? found.withoutValue : found]
        return RangeRows(revision: current, count: 1, records: records)
    }

    /// The uncompacted changes of a key since `revision`; only the last change of each revision.
    package func changes(of key: [UInt8], since revision: Int64) -> [RecordKey] {
        index.history(key.span)?.since(revision) ?? []
    }
}
