import ClusterAPI
import ClusterModel
import Synchronization

/// Keeps the `LogPause` of one cluster.
final class PauseSampler: Sendable {
    private struct State {
        var pause: LogPause?
        /// Since when no job has written the log, on the monotonic clock.
        var since: Duration?
        var askedAt: Timestamp?
    }

    private let state = Mutex(State())

    /// Nil unless it has samples that no job has saved.
    var unsaved: LogPause? {
        state.withLock { $0.pause?.samples.isEmpty == false ? $0.pause : nil }
    }

    /// Whether the cluster should be observed every second.
    func wantsSample(at now: Duration) -> Bool {
        state.withLock { $0.since.map { now - $0 < LogPause.longest } ?? false }
    }

    /// - Parameter backups: Nil while the work Pod is away.
    func observe(_ backups: BackupObservation?, of record: ClusterRecord, at now: Duration) {
        state.withLock { state in
            guard record.accepted.spec.backup.continuous.isEnabled, record.permits(.backups) else {
                state = State()
                return
            }
            if state.pause?.timelineName != record.timelineName {
                state = State(pause: LogPause(timelineName: record.timelineName))
            }
            let isFollowed = backups?.isFollowed == true
            state.since = isFollowed ? nil : state.since ?? now
            guard isFollowed, let log = backups?.log, log.incarnation == record.incarnation else {
                return
            }
            state.pause?.follow(log)
        }
    }

    /// Call it in each reconcile, with the last one's status and the time at which that changed.
    func add(_ status: ClusterStatus, since: Timestamp, of record: ClusterRecord, at now: Timestamp)
    {
        state.withLock { state in
            // A status that has not changed was confirmed after the last call.
            let time = max(since, exchange(&state.askedAt, with: now) ?? since)
            guard state.since != nil, state.pause?.timelineName == record.timelineName,
                status.incarnation == record.incarnation, let revision = status.revision
            else { return }
            state.pause?.add(.init(revision: revision, time: time))
        }
    }
}
