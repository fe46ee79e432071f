import Encoding
import EtcdProto

/// Counts the segments that wait beside a snapshot, and decides when to drop their history.
///
/// Each round writes the whole snapshot again. So a round ends only once that may free half of the
/// snapshot's size, and a log that only adds keys is one round.
package struct ReplayRound {
    static let leastHistory: Int64 = 32 << 20
    /// This much history fits under any practical quota.
    private static let harmlessHistory: Int64 = 1 << 20

    private let snapshot: Int64
    private let keptBytes: Int64
    private var log: Int64 = 0
    /// The changes that outdate an earlier version.
    private var replacements: Int64 = 0
    private var largestRecord: Int64 = 0
    private var weight: Int64 = 1

    /// - Parameter keptBytes: See `Replay.keptBytes`.
    package init(snapshot: Int64, keptBytes: Int64) {
        (self.snapshot, self.keptBytes) = (snapshot, keptBytes)
    }

    /// - Parameters:
    ///   - segment: An encoded `Delta`.
    ///   - weight: See `JobHost.weightOfLog`.
    package mutating func add(_ segment: [UInt8], weight: Int64 = 1) {
        (log, self.weight) = (log + Int64(segment.count), weight)
        EventList.forEachRecord(in: segment.span) { record, isDeletion in
            // A deletion is history too.
            replacements += isDeletion ? 2 : Self.isCreation(record) ? 0 : 1
            largestRecord = max(largestRecord, Int64(record.count))
            return true
        }
    }

    /// Whether an encoded `KeyValue` has version 1.
    private static func isCreation(_ record: Span<UInt8>) -> Bool {
        var scanner = FieldScanner(record, record.indices)
        while let (number, value) = scanner.next(record) {
            if number == 4, case .varint(let version) = value { return version == 1 }
        }
        return false
    }

    /// The snapshot and the segments.
    var bytes: Int64 { snapshot + log }

    /// At most this much of the segments is outdated by their end.
    private var history: Int64 { min(log, replacements * largestRecord) }

    package var isFull: Bool {
        bytes > keptBytes && history * weight >= max(Self.leastHistory, snapshot / 2)
    }

    /// The snapshot's own history counts too: with the new keys, it may exceed the source's quota.
    package var compacts: Bool {
        log > 0 && bytes > keptBytes && snapshot + history * weight > Self.harmlessHistory
    }
}
