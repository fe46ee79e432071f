/// A `RecordKey` in 16 bytes, as the index and a compaction keep millions of them.
struct PackedRecordKey: Comparable, Sendable {
    let main: Int64
    let sub: UInt32
    let isTombstone: Bool

    var key: RecordKey {
        RecordKey(Revision(main: main, sub: Int64(sub)), isTombstone: isTombstone)
    }

    static func < (left: Self, right: Self) -> Bool {
        (left.main, left.sub) < (right.main, right.sub)
    }
}
