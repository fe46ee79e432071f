import Backup
import Controller
import Glibc
import Planning
import Synchronization
import SystemClock

/// Holds this process to a `CPUBudget`.
final class Throttle: Sendable {
    private let budget = Mutex(CPUBudget())

    var isLimiting: Bool { budget.withLock { $0.isClusterBusy } }

    /// Samples the cluster's revision until the task is cancelled, then closes `members`.
    func follow(_ urls: [String], through members: any Members) async {
        // Most backups are over before the first sample.
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            let revisions = await members.look(at: urls).compactMap(\.probe.revision)
            guard let revision = revisions.max() else { continue }
            budget.withLock { $0.observe(revision: revision, at: monotonicNow()) }
        }
        await members.close()
    }

    /// Pauses the task, if the process is over its budget.
    func pause() async {
        let pause = nextPause()
        // Cancellation only cuts the pause short.
        if pause > .zero { try? await Task.sleep(for: pause) }
    }

    /// The same for a thread. What remains of a long pause is added to the next.
    func block() {
        let pause = min(nextPause(), .milliseconds(500))
        if pause > .zero { sleep(for: pause) }
    }

    private func nextPause() -> Duration {
        let used = Duration.microseconds(Glibc.clock())
        return budget.withLock { $0.pause(afterUsing: used, at: monotonicNow()) }
    }
}
