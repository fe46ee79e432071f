import Planning
import StateFiles
import Synchronization

/// What each member's directory knows of the record, in case that gets lost: `record.json`.
struct RecordCopy {
    let uid: String
    let bytes: [UInt8]

    init(of current: ClusterRecord, _ encoder: RecordEncoder) {
        // Without what changes from start to start, so that it is not written each time.
        var record = current
        record.phase = max(.started, record.phase)
        for index in record.members.indices {
            // One that has no command line has never run.
            guard record.members[index].launch != nil else { continue }
            record.members[index].launched = true
            record.members[index].hasLog = true
        }
        uid = record.uid
        bytes = encoder.encode(record)
    }
}

/// Encodes and decodes the record of one cluster. Most often a copy says just what `cluster.json`
/// does, each is written in several places, and whoever looks again finds what was there before.
final class RecordEncoder: Sendable {
    /// The last ones, for `cluster.json` and for the copies.
    private let known = Mutex<[(record: ClusterRecord, bytes: [UInt8])]>([])

    func encode(_ record: ClusterRecord) -> [UInt8] {
        known.withLock { known in
            if let same = known.first(where: { $0.record == record }) { return same.bytes }
            let bytes = StateFile.encode(record)
            known = known.suffix(1) + [(record, bytes)]
            return bytes
        }
    }

    /// The record that these bytes are known to be; nil: somebody has to read them.
    func record(in bytes: [UInt8]) -> ClusterRecord? {
        known.withLock { $0.first { $0.bytes == bytes }?.record }
    }
}
