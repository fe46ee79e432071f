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
        let old = logCompaction.cut(leaving: configuration.logMemoryBytes)
        log.evict(to: min(old, durableAppliedIndex))
    }

    /// Runs on every tick, because a follower can catch up after the last write.
    func compactSurplusLog() {
        if hasSurplusLog { compactLog() }
    }

    /// Whether a compaction would free enough to be worth a marker in the WAL.
    private var hasSurplusLog: Bool {
        logCompaction.byteCount(upTo: compactionTarget) >= LogCompaction.surplusBytes
    }

    /// Compacts the Raft log every `snapshotCount` entries, or sooner if the entries are large. A
    /// WAL marker records the new start, after which earlier segments can be released.
    func compactLog() {
        let due = logCompaction.consideredAt + configuration.snapshotCount
        let isLarge = logCompaction.bytesSinceConsidered > configuration.laggardBytes / 4
        let barrier = logCompaction.barrier
        let isBarred = barrier >= log.firstIndex && durableAppliedIndex >= barrier
        guard durableAppliedIndex >= due || isLarge || isBarred || hasSurplusLog else { return }
        logCompaction.consider(at: durableAppliedIndex)
        let target = isBarred ? max(compactionTarget, barrier) : compactionTarget
        guard target >= log.firstIndex, target >= logCompaction.startedAt else { return }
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
        let allowed = logCompaction.cut(leaving: allowance)
        let wanted = max(logCompaction.cut(leaving: configuration.catchUpBytes), allowed)
        var target = min(wanted, unneededByFollowers(allowed: allowed))
        // The disk takes priority over slow followers.
        if let room = logCompaction.room, logCompaction.retainedBytes > room {
            target = max(target, logCompaction.cut(leaving: room), logCompaction.startedAt)
        }
        return min(target, durableAppliedIndex)
    }

    /// Whether a follower receives this leader's snapshot, or the entries that were kept for it
    /// meanwhile. A new member has no streams until it has opened the snapshot, so only a time
    /// limit tells it from one that has died.
    var isRestoringFollower: Bool {
        if outgoingSnapshots.isSending { return true }
        guard let sent = slowDisk.snapshotSentAt, now - sent < 300 * configuration.electionTicks
        else { return false }
        let allowed = logCompaction.cut(leaving: allowance)
        return raft.status.progress.contains {
            outgoingSnapshots.start(for: $0.id.member, at: $0.match, allowed) != nil
        }
    }

    /// How many bytes of entries a follower may lack before it needs a snapshot.
    private var allowance: Int {
        let least = configuration.laggardBytes
        guard logCompaction.retainedBytes > least else { return least }
        return max(least, Int(backend.sizeInUse) * configuration.laggardPercent / 100)
    }

    /// The last entry that is kept for no follower. The allowance covers those after `allowed`. A
    /// leader knows what each follower has. Other members keep `catchUpEntries`, as etcd does, in
    /// case they are elected.
    private func unneededByFollowers(allowed: LogIndex) -> LogIndex {
        let byFollower = raft.status.progress.map { follower -> LogIndex in
            let match = follower.match
            if let start = outgoingSnapshots.start(for: follower.id.member, at: match, allowed) {
                return max(match, start)
            }
            // It needs a snapshot anyway. A match of 0 may only mean that it has not responded.
            if match > .zero, match + 1 < log.firstIndex { return durableAppliedIndex }
            return max(match, allowed)
        }
        if let least = byFollower.min() { return least }
        guard durableAppliedIndex.rawValue > configuration.catchUpEntries else { return allowed }
        return max(durableAppliedIndex - configuration.catchUpEntries, allowed)
    }

    // MARK: - Room on the disk

    /// Asks for the disk's free space every second, while the log is long.
    func watchLogRoom() {
        if logCompaction.retainedBytes <= configuration.laggardBytes / 16 {
            logCompaction.room = nil
        } else if now.isMultiple(of: configuration.ticks(milliseconds: 1_000)) {
            output.needsFreeSpace = true
        }
    }

    /// Reports the free bytes of the WAL's disk. The log takes at most half of what it could.
    /// Beyond `laggardBytes`, it also leaves room for a snapshot file or a defragmentation.
    package func noteFreeSpace(_ bytes: Int64) {
        let available = Int(min(bytes, 1 << 60)) + logCompaction.retainedBytes
        let spare = available - Int(backend.sizeOnDisk) - 2 * configuration.laggardBytes
        logCompaction.room = min(available / 2, max(configuration.laggardBytes, spare))
    }
}
