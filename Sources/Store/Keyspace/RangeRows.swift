package import EtcdProto

/// The result of a range request, with records in their stored encoding.
package struct RangeRows: Sendable {
    /// The keyspace's current revision, regardless of the revision read.
    package let revision: Int64
    /// The number of keys in the range, ignoring the limit and filters.
    package let count: Int64
    package let more: Bool
    package let records: [Record]

    init(revision: Int64, count: Int, more: Bool = false, records: [Record] = []) {
        self.revision = revision
        self.count = Int64(count)
        self.more = more
        self.records = records
    }

    package var response: RangeResponse {
        var response = RangeResponse()
        response.header.revision = revision
        response.kvs = records.map(\.keyValue)
        response.more = more
        response.count = count
        return response
    }
}

extension RangeRequest {
    /// Whether the response is the first records of the range, neither filtered nor reordered.
    package var isAnsweredInKeyOrder: Bool {
        guard sortTarget == .key, !filtersRevisions else { return false }
        return sortOrder == .none || sortOrder == .ascend
    }

    package var filtersRevisions: Bool {
        minModRevision != 0 || maxModRevision != 0
            || minCreateRevision != 0 || maxCreateRevision != 0
    }

    /// Whether the range is scanned from its last key.
    var isScannedInReverse: Bool { sortTarget == .key && sortOrder == .descend }

    /// Whether the response is the first records of the scan, neither filtered nor reordered.
    var isAnsweredInScanOrder: Bool {
        isAnsweredInKeyOrder || (isScannedInReverse && !filtersRevisions)
    }

    /// How many keys the scan takes: all of them if filtering or sorting precedes the limit. As in
    /// etcd, a sort target without an order sorts only the first keys, one more than the limit.
    var fetchLimit: Int {
        guard !countOnly else { return 0 }
        guard limit > 0, limit < Int64.max, !filtersRevisions else { return .max }
        return isAnsweredInScanOrder ? Int(limit) : sortOrder == .none ? Int(limit) + 1 : .max
    }
}
