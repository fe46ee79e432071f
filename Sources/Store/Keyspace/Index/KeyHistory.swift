/// The uncompacted revisions of one key, with its current version and create revision.
///
/// A put starts a generation and a tombstone ends it. Generations are stored in one flat list,
/// since tombstones mark the boundaries. put 1, put 2, delete 3, put 4, delete 5 gives
/// ```
/// older: 1.0 2.0 3.0t 4.0    modified: 5.0t
/// compacted at 2:  2.0 3.0t 4.0 5.0t      compacted at 4:  4.0 5.0t
/// compacted at 3:  3.0t 4.0 5.0t          compacted at 5:  5.0t
/// compacted at 6:  nothing, the key leaves the index
/// ```
/// Compaction keeps only the last version at or below its revision. If that is a tombstone, it is
/// kept only when it is at exactly that revision, for watchers that start there.
package struct KeyHistory: Sendable {
    private var main: Int64
    private var sub: UInt32
    /// False only if the last revision is known to have no lease.
    private var mayHaveLease: Bool
    /// The key's current version; 0 if the last revision is a tombstone.
    package private(set) var version: Int64
    /// The revision that started the last generation; 0 if only the tombstone is left.
    package private(set) var createRevision: Int64
    private var older: [PackedRecordKey] = []

    /// The most changes that one revision can hold.
    static let maximalSub = Int64(UInt32.max)

    init(_ revision: Revision, version: Int64, createRevision: Int64, hasLease: Bool) {
        mayHaveLease = hasLease
        main = revision.main
        sub = KeyHistory.pack(revision.sub)
        self.version = version
        self.createRevision = createRevision
    }

    private static func pack(_ sub: Int64) -> UInt32 {
        guard let packed = UInt32(exactly: sub) else {
            fatalError("sub-revision \(sub) is outside of 0...\(maximalSub)")
        }
        return packed
    }

    var isLive: Bool { version != 0 }

    /// The last revision, which may be a tombstone.
    var modified: RecordKey {
        RecordKey(Revision(main: main, sub: Int64(sub)), isTombstone: version == 0)
    }

    package var count: Int { older.count + 1 }

    /// The version that is valid at a revision; nil where the key does not exist.
    func revision(at revision: Int64) -> Revision? {
        if main <= revision { return version == 0 ? nil : modified.revision }
        let position = olderCount(upTo: revision) - 1
        guard position >= 0, !older[position].isTombstone else { return nil }
        return older[position].key.revision
    }

    /// Whether this history has all fields of that version's record, except key and value.
    func describes(_ found: Revision) -> Bool {
        !mayHaveLease && found.main == main && found.sub == sub
    }

    /// The last change of each revision from the given one on, in ascending order.
    func since(_ revision: Int64) -> [RecordKey] {
        var found: [RecordKey] = []
        guard main >= revision else { return [] }
        for position in olderCount(upTo: revision - 1)..<count {
            let key = self[position]
            if found.last?.revision.main == key.revision.main { found.removeLast() }
            found.append(key)
        }
        return found
    }

    /// Adds a version; after a tombstone it begins a generation.
    mutating func put(_ revision: Revision, hasLease: Bool) {
        push(revision)
        mayHaveLease = hasLease
        if version == 0 {
            createRevision = revision.main
            version = 1
        } else {
            version += 1
        }
        main = revision.main
        sub = KeyHistory.pack(revision.sub)
    }

    /// Ends the generation.
    mutating func delete(_ revision: Revision) {
        push(revision)
        version = 0
        main = revision.main
        sub = KeyHistory.pack(revision.sub)
    }

    /// Removes the last revision, which must not be the only one. The arguments are the version and
    /// create revision of the previous one, and are ignored if that is a tombstone.
    mutating func undo(version before: Int64, createRevision created: Int64) {
        guard let last = older.popLast() else {
            fatalError("key history would be left without revisions")
        }
        main = last.main
        sub = last.sub
        mayHaveLease = true
        version = last.isTombstone ? 0 : before
        createRevision = last.isTombstone ? 0 : created
    }

    private mutating func push(_ revision: Revision) {
        guard modified.revision < revision else {
            fatalError("revision \(revision) does not follow \(modified.revision) of the same key")
        }
        older.append(last)
    }

    private var last: PackedRecordKey {
        PackedRecordKey(main: main, sub: sub, isTombstone: version == 0)
    }

    // MARK: Compaction

    /// How many of the first revisions a compaction at `revision` makes superfluous.
    func deadCount(at revision: Int64) -> Int {
        let reached = main <= revision ? count : olderCount(upTo: revision)
        guard reached > 0 else { return 0 }
        let last = self[reached - 1]
        let stays = !last.isTombstone || last.revision.main == revision
        return stays ? reached - 1 : reached
    }

    /// Moves the first `number` revisions to `obsolete`, and returns how many it had to copy. If
    /// those are all, the history must be dropped.
    mutating func removeFirst(_ number: Int, to obsolete: inout SortedRows) -> Int {
        if number == count { obsolete.add([last]) }
        let end = min(number, older.count)
        let copied = obsolete.add(older[..<end])
        // Histories mostly end with one revision. A copy of a part takes just what it needs;
        // removing in place would keep all the memory.
        older = Array(older[end...])
        return copied
    }

    /// Whether it holds on to much more memory than its revisions take.
    var isWasteful: Bool { older.capacity > 2 * older.count + 16 }

    /// Revisions in ascending order.
    subscript(position: Int) -> RecordKey {
        position < older.count ? older[position].key : modified
    }

    /// How many of the older revisions are not above the given one.
    private func olderCount(upTo revision: Int64) -> Int {
        if main <= revision { return older.count }
        return older.partitionPoint { $0.main <= revision }
    }
}
