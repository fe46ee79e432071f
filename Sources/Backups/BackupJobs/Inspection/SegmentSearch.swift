import Backup
import ClusterAPI
import ClusterModel
import Controller
import Dispatch
import Encoding
import EtcdProto
import FoundationEssentials
import SwiftProtobuf

/// Finds the changes of some keys in delta log segments. It reads several at once, because an
/// object store takes longer to respond than a small segment takes to search.
struct SegmentSearch {
    static let readerCount = 8
    /// Limits memory: the stored size of the segments in progress, unless a single one has more.
    private static let maxPendingBytes: Int64 = 4 << 20

    private let readers: [Reader]

    /// - Parameter series: The same series, opened once for each reader.
    init(_ series: [BackupSeries], _ ring: KeyRing) { readers = series.map { Reader($0, ring) } }

    /// Visits the segments in order, and throws on reaching one that cannot be used.
    func find(
        _ keys: KeySpan,
        in segments: [DeltaObject],
        _ visit: (DeltaObject, [KeyLog.Change]) throws -> Void
    ) throws {
        defer { for reader in readers { reader.discard() } }
        var (next, pendingBytes) = (0, Int64(0))
        for (index, segment) in segments.enumerated() {
            while next < min(segments.count, index + readers.count),
                next == index || pendingBytes + segments[next].size <= Self.maxPendingBytes
            {
                readers[next % readers.count].start(segments[next], keys)
                pendingBytes += segments[next].size
                next += 1
            }
            try visit(segment, try readers[index % readers.count].take())
            pendingBytes -= segment.size
        }
    }

    /// Searches one segment at a time in the background.
    private final class Reader: @unchecked Sendable {  // `queue` guards `series` and `result`
        private let queue = DispatchQueue(label: "segment-search")
        private let series: BackupSeries
        private let ring: KeyRing
        private var result: Result<[KeyLog.Change], StoreError> = .success([])

        init(_ series: BackupSeries, _ ring: KeyRing) { (self.series, self.ring) = (series, ring) }

        func start(_ segment: DeltaObject, _ keys: KeySpan) {
            queue.async { [self] in
                result = Result { () throws(StoreError) in try changes(of: keys, in: segment) }
            }
        }

        /// Waits for the last search.
        func take() throws(OperatorError) -> [KeyLog.Change] {
            let found = queue.sync { result }
            discard()
            return try storing { () throws(StoreError) in try found.get() }
        }

        func discard() { queue.sync { result = .success([]) } }

        private func changes(of keys: KeySpan, in segment: DeltaObject) throws(StoreError)
            -> [KeyLog.Change]
        {
            guard let delta = Delta(try series.fetch(segment, ring), only: keys) else {
                throw StoreError(.damaged, "cannot decode segment \(segment.fileName)")
            }
            var moments = delta.moments[...]
            return delta.events.map { event in
                let (pair, isDeletion) = (event.kv, event.type == .delete)
                moments = moments.drop { $0.revision < pair.modRevision }
                return KeyLog.Change(
                    time: moments.first.map { Timestamp(milliseconds: $0.ended) } ?? segment.time,
                    timeline: segment.timelineName,
                    revision: pair.modRevision,
                    change: isDeletion ? .delete : pair.version == 1 ? .create : .update,
                    key: pair.key,
                    value: isDeletion ? nil : pair.value,
                    isLeased: pair.lease != 0
                )
            }
        }
    }
}

extension Delta {
    private static let eventsField: UInt64 = 4
    private static let eventPairField: UInt64 = 2
    private static let pairKeyField: UInt64 = 1

    /// Decodes a segment without the events of other keys; nil if it is malformed.
    fileprivate init?(_ content: [UInt8], only keys: KeySpan) {
        let bytes = content.span
        var kept: [UInt8] = []
        var scanner = FieldScanner(bytes, content.indices)
        while !scanner.isAtEnd {
            let start = scanner.position
            guard let field = scanner.next(bytes) else { return nil }
            if field.number == Self.eventsField, case .bytes(let event) = field.value {
                guard let pair = Self.field(Self.eventPairField, of: event, bytes),
                    let range = Self.field(Self.pairKeyField, of: pair, bytes)
                else { return nil }
                // `KeySpan.contains` is generic, and not specialized across modules.
                let key = content[range]
                if key.lexicographicallyPrecedes(keys.start) { continue }
                if let end = keys.end, !key.lexicographicallyPrecedes(end) { continue }
            }
            kept += content[start..<scanner.position]
        }
        try? self.init(serializedBytes: kept)
    }

    /// The position of a field's content, which is empty if it is absent; nil if malformed.
    private static func field(_ number: UInt64, of message: Range<Int>, _ bytes: Span<UInt8>)
        -> Range<Int>?
    {
        var scanner = FieldScanner(bytes, message)
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes) else { return nil }
            if field.number == number, case .bytes(let range) = field.value { return range }
        }
        return 0..<0
    }
}
