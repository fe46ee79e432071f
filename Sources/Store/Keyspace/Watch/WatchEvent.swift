/// One change of one key, as sent to watchers.
package struct WatchEvent: Hashable, Sendable {
    package let revision: Revision
    package let isDeletion: Bool
    /// The encoded `mvccpb.KeyValue`. For a deletion it holds only the key and revision.
    package let keyValue: [UInt8]
    /// The encoded previous version, if the watcher requested it and it exists and is not
    /// compacted.
    package private(set) var previous: [UInt8]?

    /// - Parameter record: A row of the `key` bucket; a tombstone's holds only the key.
    init(_ row: RecordKey, record: [UInt8]) {
        revision = row.revision
        isDeletion = row.isTombstone
        guard row.isTombstone else {
            keyValue = record
            return
        }
        var bytes = record
        bytes.appendField(3, row.revision.main)
        keyValue = bytes
    }

    /// The event with the key's value from before its transaction.
    func withPrevious(in keyspace: Keyspace) -> WatchEvent {
        guard previous == nil, let version = previousVersion(in: keyspace) else { return self }
        var event = self
        event.previous = keyspace.record(version).bytes
        return event
    }

    func previousVersion(in keyspace: Keyspace) -> Revision? {
        let before = revision.main - 1
        guard before >= keyspace.compactRevision, let record = Record(keyValue),
            isDeletion || record.createRevision != record.modRevision
        else { return nil }
        return keyspace.index.revision(of: record.key.span, at: before)
    }

    var withoutPrevious: WatchEvent {
        var event = self
        event.previous = nil
        return event
    }

    /// Approximate size on the wire.
    var size: Int { keyValue.count + (previous?.count ?? 0) + 12 }
}

/// The events of one or more complete revisions, in order. Watchers that get the same events share
/// one value.
package struct WatchEvents: Sendable {
    package let list: [WatchEvent]
    /// Unique within the hub, so that the encoded form can be cached and shared too.
    package let number: UInt64
    let size: Int

    var firstRevision: Int64 { list[0].revision.main }
    var lastRevision: Int64 { list[list.count - 1].revision.main }

    /// - Parameter list: Not empty.
    init(_ list: [WatchEvent], number: UInt64) {
        self.list = list
        self.number = number
        size = list.reduce(0) { $0 + $1.size }
    }
}
