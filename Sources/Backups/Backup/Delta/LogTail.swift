import Cryptography
package import EtcdProto
import FoundationEssentials

/// Checksums of the last revisions in a delta log. A cluster whose disks were reverted uses the
/// same revisions again, for other changes.
package struct LogTail: Hashable, Sendable, Codable {
    /// The checksums of one revision, which do not depend on the order of its events.
    package struct Change: Hashable, Sendable, Codable {
        package private(set) var puts: UInt32 = 0
        package private(set) var deletions: UInt32 = 0

        package init() {}

        package mutating func add(_ event: EtcdProto.Event) {
            let pair = event.kv
            var hash = SHA256()
            hash.update(data: Array(pair.key))
            if event.type == .put {
                let numbers = " \(pair.createRevision) \(pair.version) \(pair.lease) "
                hash.update(data: Array(numbers.utf8))
                hash.update(data: Array(pair.value))
            }
            let sum = hash.finalize().prefix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            if event.type == .put { puts &+= sum } else { deletions &+= sum }
        }
    }

    /// Two histories may well have one change in common, such as the release of a lock.
    package static let length = 8

    /// The last revision; 0 if there is none.
    package private(set) var last: Int64 = 0
    /// One for each revision from `first` to `last`.
    package private(set) var changes: [Change] = []

    package init() {}

    package var first: Int64 { last - Int64(changes.count) + 1 }

    package mutating func append(_ delta: Delta) {
        if delta.first != last + 1 { changes = [] }
        let start = max(delta.first, delta.last - Int64(Self.length) + 1)
        changes += delta.changes(from: start, to: delta.last)
        changes = Array(changes.suffix(Self.length))
        last = delta.last
    }

    /// The first revision for which this tail and `delta` have different changes.
    package func firstDifference(from delta: Delta) -> Int64? {
        let (start, end) = (max(first, delta.first), min(last, delta.last))
        guard start <= end else { return nil }
        let found = delta.changes(from: start, to: end)
        return (start...end).first { found[Int($0 - start)] != changes[Int($0 - first)] }
    }
}

extension Delta {
    fileprivate func contradicts(_ other: Delta) -> Bool {
        let (start, end) = (max(self.first, other.first), min(self.last, other.last))
        return changes(from: start, to: end) != other.changes(from: start, to: end)
    }

    fileprivate func changes(from start: Int64, to end: Int64) -> [LogTail.Change] {
        var found = Array(repeating: LogTail.Change(), count: Int(max(0, end - start + 1)))
        for event in encodedEvents {
            guard start <= event.kv.modRevision, event.kv.modRevision <= end else { continue }
            found[Int(event.kv.modRevision - start)].add(event)
        }
        return found
    }
}

extension BackupSeries {
    /// The tail of these stored segments, which are in order. Unusable ones are left out.
    package func tail(of segments: [DeltaObject], _ ring: KeyRing) throws(StoreError) -> LogTail {
        var tail = LogTail()
        let start = (segments.last?.last ?? 0) - Int64(LogTail.length)
        for segment in segments where segment.last > start {
            if let delta = try usableDelta(segment, ring) { tail.append(delta) }
        }
        return tail
    }

    /// Whether a stored segment has other changes than a queued one for the same revisions.
    /// Unusable segments contradict nothing, since no restore can apply them either.
    ///
    /// - Parameter packed: The content of the queued segment.
    package func contradicts(
        _ queued: DeltaObject,
        _ packed: [UInt8],
        stored: DeltaObject,
        _ ring: KeyRing
    ) throws(StoreError) -> Bool {
        guard let content = try? unpack(packed, of: queued, ring),
            let own = try? Delta(serializedBytes: content)
        else { return false }
        return try usableDelta(stored, ring)?.contradicts(own) == true
    }

    /// As above, for a segment of another store.
    package func contradicts(
        _ segment: DeltaObject,
        of source: BackupSeries,
        stored: DeltaObject,
        _ ring: KeyRing
    ) throws(StoreError) -> Bool {
        guard let own = try source.usableDelta(segment, ring) else { return false }
        return try usableDelta(stored, ring)?.contradicts(own) == true
    }

    /// Nil if the segment is gone or damaged, or its key is missing.
    private func usableDelta(_ segment: DeltaObject, _ ring: KeyRing) throws(StoreError) -> Delta? {
        do throws(StoreError) {
            let bytes = try content(of: segment, ring)
            return try? Delta(serializedBytes: bytes)
        } catch {
            if error.kind == .unavailable { throw error }
            return nil
        }
    }
}
