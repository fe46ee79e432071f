/// Counts observed values in buckets with fixed upper bounds.
package struct Histogram: Sendable {
    /// Ascending and inclusive.
    let bounds: [Double]
    /// One count for each bound, then one for larger values. Not cumulative.
    private(set) var counts: [UInt64]
    private(set) var sum = 0.0

    /// `bounds` must be ascending.
    package init(bounds: [Double]) {
        self.bounds = bounds
        counts = Array(repeating: 0, count: bounds.count + 1)
    }

    /// `count` buckets, each with twice the bound of the one before.
    package init(doublingFrom first: Double, count: Int) {
        self.init(bounds: (0..<count).map { first * Double(1 << $0) })
    }

    package mutating func observe(_ value: Double) {
        let bucket = bounds.firstIndex { value <= $0 } ?? bounds.count
        counts[bucket] += 1
        sum += value
    }
}
