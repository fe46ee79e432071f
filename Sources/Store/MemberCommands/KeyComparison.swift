import Cryptography
import Keyspace
import Server

/// Finds the keys whose values differ between two sides.
///
/// A snapshot is in the order of revisions, so reading it in the order of keys would search the
/// file once for each key. This scans each side once, and reads again only what may differ.
struct KeyComparison {
    struct Difference {
        let key: [UInt8]
        let sign: String
        let before: Record?
        let after: Record?
    }

    private struct Entry {
        /// Half of the SHA-256 of the old value, unless both sides are one history.
        var digest: (UInt64, UInt64) = (0, 0)
        /// Nil if the side lacks the key.
        var old: RecordPlace?
        var new: RecordPlace?
        var isKnownSame = false
    }

    private let isWanted: ([UInt8]) -> Bool
    /// Positions in `entries`. The spare room of a dictionary of entries would take more memory.
    private var positions: [[UInt8]: Int] = [:]
    private var entries: [Entry] = []

    init(ofKeys isWanted: @escaping ([UInt8]) -> Bool) { self.isWanted = isWanted }

    /// Adds two revisions of one history, in either order.
    mutating func add(_ side: ComparedSide, from old: Int64, to new: Int64) throws(Fatal) {
        try side.scan(upTo: max(old, new), keeping: min(old, new), isWanted) { version, _ in
            let index = position(of: version.key)
            let (isInOld, isInNew) = (version.revision <= old, version.revision <= new)
            if isInOld { entries[index].old = version.place }
            if isInNew { entries[index].new = version.place }
            entries[index].isKnownSame = isInOld && isInNew
        }
    }

    /// Adds two sides that may be unrelated.
    mutating func add(_ old: ComparedSide, at first: Int64, _ new: ComparedSide, at second: Int64)
        throws(Fatal)
    {
        try old.scan(upTo: first, keeping: first, isWanted) { version, record in
            let index = position(of: version.key)
            (entries[index].old, entries[index].digest) = (version.place, Self.digest(of: record))
        }
        try new.scan(upTo: second, keeping: second, isWanted) { version, record in
            let index = position(of: version.key)
            let entry = entries[index]
            entries[index].new = version.place
            entries[index].isKnownSame =
                entry.old != nil && version.place != nil && entry.digest == Self.digest(of: record)
        }
    }

    /// Visits the differences in the order of their keys.
    ///
    /// - Parameter withRecords: False leaves out the record of a key that only one side has.
    func forEachDifference(
        _ old: ComparedSide,
        _ new: ComparedSide,
        withRecords: Bool,
        _ body: (Difference) throws(Fatal) -> Void
    ) throws(Fatal) {
        var doubtful = Array(positions.lazy.filter { !entries[$0.value].isKnownSame })
        doubtful.sort { $0.key.precedes($1.key) }
        for (key, index) in doubtful {
            let entry = entries[index]
            if entry.old == nil, entry.new == nil { continue }
            let isInBoth = entry.old != nil && entry.new != nil
            var before: Record?
            var after: Record?
            if isInBoth || withRecords {
                if let place = entry.old { before = try old.record(at: place) }
                if let place = entry.new { after = try new.record(at: place) }
            }
            if isInBoth, before?.value == after?.value { continue }
            let sign = isInBoth ? "~" : entry.old == nil ? "+" : "-"
            try body(Difference(key: key, sign: sign, before: before, after: after))
        }
    }

    private mutating func position(of key: [UInt8]) -> Int {
        if let known = positions[key] { return known }
        positions[key] = entries.count
        entries.append(Entry())
        return entries.count - 1
    }

    private static func digest(of record: Span<UInt8>) -> (UInt64, UInt64) {
        var hash = SHA256()
        hash.update(data: Record([UInt8](copying: record))?.value ?? [])
        let bytes = hash.finalize()
        func word(at start: Int) -> UInt64 {
            bytes[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) }
        }
        return (word(at: 0), word(at: 8))
    }
}
