package import EtcdProto

/// The result of a range request, with records in their stored encoding.
package struct RangeRows: Sendable {
    /// The keyspace's current revision, regardless of the revision read.
    package let revision: Int64
    /// The number of keys in the range, ignoring the limit and filters.
    package let count: Int64
    package private(set) var more: Bool
    package private(set) var records: [Record] = []

    init(revision: Int64, count: Int, more: Bool = false) {
        self.more = more
        self.revision = revision
        self.count = Int64(count)
    }

    package var response: RangeResponse {
        var response = RangeResponse()
        response.header.revision = revision
        response.kvs = records.map(\.keyValue)
        response.more = more
        response.count = count
        return response
    }

    /// Applies filters, sorting, limit and `keys_only` to records found in key order.
    mutating func take(_ found: [Record], for request: RangeRequest) {
        var selection = RecordSelection(request)
        for record in found { selection.add(record) }
        records = selection.finish()
        more = more || selection.hasMore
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

    /// How many keys to fetch, in key order: one more than the limit, to detect further keys, or
    /// all of them if filtering or sorting comes first. As in etcd, a sort target without an order
    /// sorts only the fetched keys.
    var fetchLimit: Int {
        guard limit > 0, limit < Int64.max, sortOrder == .none || sortsByKeyAscending,
            !filtersRevisions
        else { return .max }
        return Int(limit) + 1
    }

    /// Whether the response is the last records of the range, unfiltered.
    var isAnsweredInReverse: Bool {
        sortTarget == .key && sortOrder == .descend && !filtersRevisions
    }

    private var sortsByKeyAscending: Bool { sortTarget == .key && sortOrder == .ascend }
}
