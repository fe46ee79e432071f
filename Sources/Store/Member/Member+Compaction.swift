import Keyspace
import Logging
import Raft
import Storage

extension Member {
    /// The backend has this batch and all before it.
    package func committed(_ number: UInt64) {
        keyspace.committed(number)
        guard let batch = backendBatch, batch.number <= number else { return }
        durableAppliedIndex = batch.applied
        backendBatch = nil
        noteBackendCommit()
        compactLog()
    }

    /// Runs on every tick, because a follower can catch up after the last write.
    func compactSurplusLog() {
        if hasSurplusLog { compactLog() }
    }

    /// Whether a compaction would free enough memory to be worth a marker in the WAL.
    private var hasSurplusLog: Bool {
        logCompaction.byteCount(upTo: compactionTarget) >= LogCompaction.surplusBytes
    }

    /// Cuts off what is not needed any more, every `snapshotCount` entries, and also when they have
    /// become too large to be kept that long: a marker in the log
    /// says where it begins from now on, then whole segments before it can go.
    private func compactLog() {
        let due = logCompaction.consideredAt + configuration.snapshotCount
        let isLarge = logCompaction.bytesSinceConsidered > configuration.laggardBytes / 4
        let barrier = logCompaction.barrier
        let isBarred = barrier >= log.firstIndex && durableAppliedIndex >= barrier
        guard durableAppliedIndex >= due || isLarge || isBarred || hasSurplusLog else { return }
        let isFree = !outgoingSnapshots.retainsLog(at: now)
        guard isFree || isLarge || isBarred else { return }
        logCompaction.consider(at: durableAppliedIndex)
        let target = isBarred ? max(compactionTarget, barrier) : compactionTarget
        guard target >= log.firstIndex, target > logCompaction.startedAt || isBarred else { return }
        let confState = logCompaction.confState(at: target)
        do throws(LogError) {
            let term = try log.term(at: target)
            try log.createSnapshot(index: target, confState: confState, data: [])
            try log.compact(to: target)
            logWrites.stage(WAL.Marker(index: target, term: term, confState: confState))
        } catch {
            fatalError("cannot compact the Raft log to \(target): \(error)")
        }
        logCompaction.forget(to: target)
        output.releaseLogBefore = target
        logger.info(
            "compacted Raft logs",
            metadata: ["to": "\(target)", "applied": "\(appliedIndex)"]
        )
    }

    /// The last index to be cut off; 0 when none is.
    private var compactionTarget: LogIndex {
        // Memory is bounded before anything else.
        let forced = min(
            durableAppliedIndex,
            logCompaction.cut(leaving: configuration.laggardBytes)
        )
        let bySize = logCompaction.cut(leaving: configuration.catchUpBytes)
        return max(min(bySize, unneededByFollowers, durableAppliedIndex), forced)
    }

    /// The last entry that no follower is expected to ask for. A leader knows what each one has.
    /// Other members keep `catchUpEntries`, as etcd does, in case they are elected.
    private var unneededByFollowers: LogIndex {
        if let acknowledged = raft.status.progress.map(\.match).min() { return acknowledged }
        guard durableAppliedIndex.rawValue > configuration.catchUpEntries else { return .zero }
        return durableAppliedIndex - configuration.catchUpEntries
    }
}
