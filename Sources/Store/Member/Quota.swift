import EtcdProto
import Keyspace

/// The backend size limit. Sizes differ between members, so the quota never affects what is
/// applied. It only rejects new requests and reports NOSPACE to the local client of an applied one.
package struct Quota: Sendable {
    /// Nil means unlimited.
    let limitBytes: Int64?

    /// The maximum size of the backend's memory map, which caps its files whatever the quota.
    private static let mapBytesMax: Int64 = 1 << 40
    /// Map space reserved for pending writes and for old pages that readers still hold.
    private static let slackBytes: Int64 = 256 << 20

    /// Interprets `--quota-backend-bytes` as etcd does: 0 means 2 GiB, negative means unlimited.
    init(configured: Int64) {
        limitBytes = configured < 0 ? nil : configured == 0 ? 2 << 30 : configured
    }

    /// The backend's map size in bytes: at least twice the quota, because LMDB keeps old pages
    /// while they are read and the quota may have been lowered. It uses address space, not memory.
    package static func mapSize(configured: Int64) -> Int {
        let limit = Quota(configured: configured).limitBytes ?? mapBytesMax
        let wanted = limit >= mapBytesMax / 2 ? mapBytesMax : max(2 * limit, 64 << 30) + slackBytes
        return Int(wanted)
    }

    /// Whether the request fits into a backend of `size` bytes. A request that adds no data always
    /// does.
    func allows(_ request: LogRequest, size: Int64) -> Bool {
        let limitBytes = min(limitBytes ?? .max, Quota.mapBytesMax - Quota.slackBytes)
        let cost = Quota.cost(of: request)
        return cost == 0 || size + cost < limitBytes
    }

    /// Zero for a request that adds no data.
    static func cost(of request: LogRequest) -> Int64 {
        switch request.content {
        case .keys(let keys): cost(of: keys)
        case .other(let other): other.hasLeaseGrant ? leaseBytes : 0
        }
    }

    /// A transaction costs as much as its more expensive branch.
    private static func cost(of request: KeyRequest) -> Int64 {
        switch request {
        case .put(let put): overheadBytes + Int64(put.key.count + put.value.count)
        case .txn(let txn): max(cost(of: txn.success), cost(of: txn.failure))
        case .range, .delete, .empty: 0
        }
    }

    private static func cost(of operations: [KeyRequest]) -> Int64 {
        operations.reduce(0) { $0 + cost(of: $1) }
    }

    /// etcd's estimate of the storage overhead per key.
    private static let overheadBytes: Int64 = 256
    private static let leaseBytes: Int64 = 64
}
