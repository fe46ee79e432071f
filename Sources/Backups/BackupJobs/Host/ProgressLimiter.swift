import Backup
import ClusterAPI
import Controller
import Synchronization

/// Limits the progress messages of a long operation to a few per second.
final class ProgressLimiter: Sendable {
    private let last = Mutex<Duration?>(nil)
    private static let pause = Duration.milliseconds(500)

    /// Returns `storing and verifying 12.0 MiB of 40.0 MiB`, say; nil if no message is due yet.
    ///
    /// - Parameter total: Nil if the total size is unknown.
    func text(_ what: String, _ done: Int64, of total: Int64?) -> String? {
        guard isDue() else { return nil }
        let all = total.map { " of \(Quantity(bytes: $0).rounded)" } ?? ""
        return "\(what) \(Quantity(bytes: done).rounded)\(all)"
    }

    /// Returns `fetching the delta log: segment 120 of 8640, revision 5012`, say.
    func text(_ what: String, at index: Int, of segments: [DeltaObject]) -> String? {
        guard isDue() else { return nil }
        return "\(what) the delta log: segment \(index + 1) of \(segments.count), revision "
            + "\(segments[index].last)"
    }

    private func isDue() -> Bool {
        let now = host.clocks.monotonicNow()
        return last.withLock { last in
            if let last, now - last < ProgressLimiter.pause { return false }
            last = now
            return true
        }
    }
}
