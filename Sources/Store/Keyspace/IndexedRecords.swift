internal import Encoding

/// The first records of a keys-only range, encoded from the index so that the backend is not read.
/// A record that the index cannot describe, because it is old or has a lease, is left empty.
struct IndexedRecords: Sendable {
    /// Reads hold this memory before the budget for large responses admits them.
    private static let mostBytes = 1 << 20

    private var bytes: [UInt8] = []
    private var ends: [UInt32] = []

    /// Call for each version of the range, in order.
    mutating func add(
        _ version: Revision,
        of history: KeyHistory,
        at position: Int,
        in page: IndexPage
    ) {
        guard bytes.count + 4 * ends.count < Self.mostBytes else { return }
        if history.describes(version) {
            bytes.appendField(1, bytes: page.keys[position])
            bytes.appendField(2, history.createRevision)
            bytes.appendField(3, version.main)
            bytes.appendField(4, history.version)
        }
        ends.append(UInt32(bytes.count))
    }

    /// Passes the record at a position of the range, and returns its size; nil if it is not here.
    func pass(_ position: Int, to body: RecordParts) -> Int? {
        guard position < ends.count else { return nil }
        let range = (position == 0 ? 0 : Int(ends[position - 1]))..<Int(ends[position])
        guard !range.isEmpty else { return nil }
        let all = bytes.span
        body(all.extracting(range), all.extracting(0..<0))
        return range.count
    }
}
