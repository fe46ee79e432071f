import Adapters
import ClusterModel
import Synchronization

/// Encodes the record of one cluster and caches the result. The members' copies usually equal
/// `cluster.json`, the same bytes go to several files, and most reads find a file unchanged.
final class RecordEncoder: Sendable {
    /// The two latest encodings: one for `cluster.json` and one for the copies.
    private let known = Mutex<[(record: ClusterRecord, bytes: [UInt8])]>([])
    /// The last record read. Kept apart from `known`, because another version may have omitted
    /// fields.
    private let read = Mutex<(record: ClusterRecord, bytes: [UInt8])?>(nil)

    func noteRead(_ record: ClusterRecord, from bytes: [UInt8]) {
        read.withLock { $0 = (record, bytes) }
    }

    func lastRead(_ bytes: [UInt8]) -> ClusterRecord? {
        read.withLock { $0?.bytes == bytes ? $0?.record : nil }
    }

    func encode(_ record: ClusterRecord) -> [UInt8] {
        known.withLock { known in
            if let same = known.first(where: { $0.record == record }) { return same.bytes }
            let bytes = StateFile.encode(record)
            known = known.suffix(1) + [(record, bytes)]
            return bytes
        }
    }

    /// The cached record for these bytes. On nil, the caller must decode them.
    func record(in bytes: [UInt8]) -> ClusterRecord? {
        known.withLock { $0.first { $0.bytes == bytes }?.record }
    }
}
