import Keyspace
import Logging
import Raft
import Storage

extension Member {
    /// Call when backend batch `number` and all earlier ones are durable.
    package func committed(_ number: UInt64) {
        keyspace.committed(number)
        guard let batch = backendBatch, batch.number <= number else { return }
        invariant(
            heldBatch == nil,
            "backend batch \(number) was reported committed, but still waits for the WAL"
        )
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

    /// Compacts the Raft log every `snapshotCount` entries, or sooner if the entries are large. A
    /// WAL marker records the new start, after which earlier segments can be released.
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
        invariant(
            target <= durableAppliedIndex,
            "cannot compact the Raft log to \(target): the backend is at \(durableAppliedIndex)"
        )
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

    /// The index to compact to; 0 if nothing can be compacted.
    private var compactionTarget: LogIndex {
        // The memory limit takes priority over slow followers.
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
