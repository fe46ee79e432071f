import ClusterAPI
import Controller
import Synchronization

/// Keeps what is told of a long work to a few times a second.
final class Pace: Sendable {
    private let last = Mutex<Duration?>(nil)
    private static let pause = Duration.milliseconds(500)

    /// `storing and verifying 12.0 MiB of 40.0 MiB`; nil when something was told a moment ago.
    ///
    /// - Parameter total: Nil where nobody knows how much there will be.
    func text(_ what: String, _ done: Int64, of total: Int64?) -> String? {
        let now = host.clocks.monotonicNow()
        let isDue = last.withLock { last in
            if let last, now - last < Pace.pause { return false }
            last = now
            return true
        }
        guard isDue else { return nil }
        let all = total.map { " of \(Quantity(bytes: $0).rounded)" } ?? ""
        return "\(what) \(Quantity(bytes: done).rounded)\(all)"
    }
}
