import Backup
import ClusterAPI
import ClusterModel
import Encoding
import EtcdProto
import FoundationEssentials
import SwiftProtobuf

extension BackupSeries {
    /// Fetches a segment, and returns its changes of some keys.
    func changes(of keys: KeySpan, in segment: DeltaObject, _ ring: KeyRing) throws(StoreError)
        -> [KeyLog.Change]
    {
        guard let delta = Delta(try fetch(segment, ring), only: keys) else {
            throw StoreError(.damaged, "cannot decode segment \(segment.fileName)")
        }
        var moments = delta.moments[...]
        return delta.encodedEvents.map { event in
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
