package import ClusterAPI

/// Numbers the writes of a record. Agents and PVCs keep the number that was current when the
/// operator last acted on them, so one that this record never had reveals a rollback.
///
/// A plain counter would catch up while the agents are unreachable. So revisions follow the wall
/// clock, and the record keeps the ranges that were skipped whenever an operator loaded it: the
/// writes that a rollback dropped lie in one of them.
package struct RecordRevisions: Equatable, Sendable {
    private static let keptGaps = 32

    package private(set) var latest: UInt64
    /// Oldest first.
    private var gaps: [Range<UInt64>] = []

    package init(latest: UInt64 = 0) { self.latest = latest }

    /// Parses `text`; nil if it is invalid.
    package init?(text: String) {
        let words = text.split(separator: " ")
        let numbers: [UInt64] = words.compactMap { UInt64($0) }
        guard numbers.count == words.count, numbers.count % 2 == 1, numbers == numbers.sorted(),
            let last = numbers.last, last < UInt64(Int64.max)
        else { return nil }
        latest = last
        for index in stride(from: 0, to: numbers.count - 1, by: 2) {
            gaps.append(numbers[index]..<numbers[index + 1])
        }
    }

    /// The bounds of each gap, and then `latest`.
    package var text: String {
        let bounds: [String] = gaps.map { "\($0.lowerBound) \($0.upperBound)" }
        return (bounds + [String(latest)]).joined(separator: " ")
    }

    package func includes(_ revision: UInt64) -> Bool {
        revision <= latest && !gaps.contains { $0.contains(revision) }
    }

    /// Call before each write.
    package mutating func advance(at now: Timestamp) {
        latest = max(latest + 1, Self.milliseconds(now))
    }

    /// Notes that the record, which was just loaded, has had no write since `latest`.
    package mutating func skip(to now: Timestamp) {
        let end = Self.milliseconds(now)
        guard end > latest + 1 else { return }
        gaps = Array(gaps.suffix(Self.keptGaps - 1))
        gaps.append((latest + 1)..<end)
        latest = end
    }

    private static func milliseconds(_ time: Timestamp) -> UInt64 {
        let elapsed: Double = time.since(Timestamp(seconds: 0)) / Duration.milliseconds(1)
        return UInt64(max(0, elapsed))
    }
}
