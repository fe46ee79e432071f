import Encoding
import EtcdProto

/// Follows a log without applying it, to find the room that its replay takes at most.
package struct ReplayRoom {
    /// A row's own key and its place in a page.
    private static let bytesPerRow: Int32 = 40

    private let snapshot: Int64
    private var log: Int64 = 0
    /// The size of each key that the log has written, by its hash. A collision costs one key.
    private var sizes: [Int: Int32] = [:]
    private var live: Int64 = 0
    private var mostLive: Int64 = 0

    package init(snapshot: Int64) { self.snapshot = snapshot }

    /// - Parameter segment: An encoded `Delta`.
    package mutating func add(_ segment: [UInt8]) {
        log += Int64(segment.count)
        EventList.forEachRecord(in: segment.span) { record, isDeletion in
            var scanner = FieldScanner(record, record.indices)
            guard let (number, value) = scanner.next(record), number == 1,
                case .bytes(let range) = value
            else { return true }
            var hasher = Hasher()
            for index in range { hasher.combine(record[index]) }
            let key = hasher.finalize()
            let size = isDeletion ? nil : Int32(clamping: record.count) + Self.bytesPerRow
            live += Int64(size ?? 0) - Int64(sizes[key] ?? 0)
            sizes[key] = size
            mostLive = max(mostLive, live)
            return true
        }
    }

    /// The largest snapshot without history. Its pages are not quite full, and a key that the log
    /// overwrites counts twice.
    package var database: Int64 { snapshot + mostLive + mostLive / 8 }

    /// - Parameter keptBytes: See `Replay.keptBytes`.
    package func bytes(keeping keptBytes: Int64) -> Int64 {
        // A round may end a whole segment late.
        let slack = min(2 * ReplayRound.leastHistory, log)
        let withHistory = min(snapshot + log, keptBytes)
        return 2 * slack + max(3 * database, 2 * withHistory + withHistory / 2)
    }
}
