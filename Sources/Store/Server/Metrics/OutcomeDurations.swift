import Prometheus

/// The durations of one kind of operation, by the label `success`.
final class OutcomeDurations {
    private var successes: Histogram?
    private var failures: Histogram?
    private let empty: Histogram

    init(doublingFrom first: Double, count: Int) {
        empty = Histogram(doublingFrom: first, count: count)
    }

    func observe(_ seconds: Double, isSuccess: Bool) {
        if isSuccess { observe(seconds, in: &successes) } else { observe(seconds, in: &failures) }
    }

    private func observe(_ seconds: Double, in histogram: inout Histogram?) {
        if histogram == nil { histogram = empty }
        histogram?.observe(seconds)
    }

    /// Adds the outcomes that have occurred to the current family.
    func export(_ labels: Exposition.Labels, to out: inout Exposition) {
        for (outcome, histogram) in [("true", successes), ("false", failures)] {
            guard let histogram else { continue }
            out.add(histogram: histogram, (labels + [("success", outcome)]).sorted { $0.0 < $1.0 })
        }
    }
}
