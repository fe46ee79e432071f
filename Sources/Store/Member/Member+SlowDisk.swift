import EtcdProto
import Keyspace
import Logging
import Raft

/// The observed latency of the member's own disk.
struct SlowDisk {
    /// When the backend got the batch that it is committing.
    var backendSince: Tick?
    /// When applying paused for the prefetch that is running.
    var prefetchSince: Tick?
    /// Kept only by a leader.
    var lag = SyncLag()
    /// The commit index at the last tick, and the last tick at which it had risen.
    var commit = (index: LogIndex.zero, at: Tick(0))
    /// About the size of the entries that were accepted from a leader and are not applied yet.
    var unappliedBytes = 0
    /// Describes the stall as of the last tick; nil if there was none.
    var stall: String?
    var isBehind = false
    /// The last leader that transferred its leadership to this member, and that leader's term.
    var transfer: (from: NodeID, term: Term)?
    /// The last term in which a stalled backend caused a transfer. A timely commit clears it.
    var handedOverIn: Term?
    /// When a snapshot last reached a follower.
    var snapshotSentAt: Tick?
}

/// Tolerates a slow or stalled disk. The member keeps applying entries that are durable on a
/// quorum, within a memory limit. A leader transfers leadership, and a follower that stays behind
/// sends its clients to other members. It acknowledges and votes only once its disk has caught up.
extension Member {
    /// The age of the oldest write to the WAL or the backend that has not finished.
    package var pendingSyncMilliseconds: Int {
        max(walTicks, backendTicks) * configuration.tickMilliseconds
    }

    /// Set while a sync is so late that the member is not ready.
    package var diskStall: String? { slowDisk.stall }

    /// Whether this member's disk is stalled while the others make progress, so clients should
    /// move.
    package var isBehind: Bool { slowDisk.isBehind }

    func noteBackendCommit() {
        let isTimely = max(backendTicks, prefetchTicks) < configuration.electionTicks
        if isTimely { slowDisk.handedOverIn = nil }
        slowDisk.backendSince = nil
    }

    /// A batch for the backend is sealed, and `Turn.backend` will have it once the WAL allows.
    package var holdsBackendBatch: Bool { heldBatch != nil }

    private var walTicks: Int { logWrites.oldest.map { now - $0 } ?? 0 }

    private var backendTicks: Int { slowDisk.backendSince.map { now - $0 } ?? 0 }

    private var prefetchTicks: Int { slowDisk.prefetchSince.map { now - $0 } ?? 0 }

    func isStable(_ index: LogIndex) -> Bool { index <= raft.stableIndex ?? .zero }

    // MARK: - Bounds on memory

    /// Whether the next entry has to wait for the WAL or the backend.
    var isApplyBlocked: Bool {
        if slowDisk.prefetchSince != nil { return true }
        guard unfinishedCommand == nil, let entry = applyQueue.first else { return false }
        let limit = configuration.limits.pendingBytes
        if keyspace.backlogBytes > limit { return true }
        // A member must not act in a configuration that it could forget.
        guard entry.kind != .normal || logWrites.byteCount > limit else { return false }
        return !isStable(entry.index)
    }

    /// Whether to drop an append, which the leader repeats. Heartbeats still arrive.
    func lacksRoom(for message: Message) -> Bool {
        guard message.kind == .append else { return false }
        // This also forgets the entries that were repeated or rejected.
        if appliedIndex >= raftStatus.commit { slowDisk.unappliedBytes = 0 }
        let limit = configuration.limits.pendingBytes
        // Even an empty append leaves a response that waits for the WAL.
        if slowDisk.unappliedBytes > limit || logWrites.byteCount > 2 * limit
            || walTicks > 60 * configuration.electionTicks
        {
            return true
        }
        for entry in message.entries { slowDisk.unappliedBytes += Self.heldBytes(of: entry) }
        return false
    }

    func releaseRoom(of entry: Entry) {
        slowDisk.unappliedBytes = max(0, slowDisk.unappliedBytes - Self.heldBytes(of: entry))
    }

    private static func heldBytes(of entry: Entry) -> Int { entry.data.count + 100 }

    // MARK: - At each tick

    func watchDisk() {
        let (status, timeout) = (raftStatus, configuration.electionTicks)
        if status.commit != slowDisk.commit.index { slowDisk.commit = (status.commit, now) }
        let isWALStalled = walTicks >= 3 * timeout
        // A large commit takes seconds on a healthy disk, and blocks nothing until memory is full.
        let isBackendStalled = backendTicks >= (isApplyBlocked ? 3 : 10) * timeout
        let isOutrun = isWALStalled && !isStable(status.commit)
        let isReadStalled = prefetchTicks >= 3 * timeout
        let isFull = isBackendStalled && isApplyBlocked || isReadStalled
        note(
            isStalled: isWALStalled || isBackendStalled || isReadStalled,
            isBehind: status.role != .leader && (isOutrun || isFull)
        )
        guard status.role == .leader, let stable = raft.stableIndex else {
            slowDisk.lag = SyncLag()
            return
        }
        slowDisk.lag.note(
            last: raft.lastLogIndex,
            stable: stable,
            committed: status.commit,
            at: now,
            memory: 10 * timeout
        )
        // A new leader would begin the snapshot again, and sending it slows that leader's disk too.
        if isRestoringFollower, max(walTicks, backendTicks, prefetchTicks) < 20 * timeout { return }
        if slowDisk.lag.lateTicks >= timeout {
            handOver(because: "its WAL syncs take longer than the other members'")
        } else if isBackendStalled, let since = slowDisk.backendSince, now - leaderSince >= timeout,
            slowDisk.commit.at > since + timeout, backendTicks.isMultiple(of: 2 * timeout)
        {
            // The commit index still advances, so the other members' disks work.
            transferForStalledBackend(because: "its database sync is stalled")
        } else if isReadStalled, now - leaderSince >= timeout,
            (prefetchTicks - timeout).isMultiple(of: 2 * timeout)
        {
            transferForStalledBackend(because: "a read of its database is stalled")
        }
    }

    /// A leader cannot see the others' backends. So each member passes the leadership on once, and
    /// keeps it if it is passed back before its own backend has recovered.
    private func transferForStalledBackend(because reason: String) {
        let predecessor = slowDisk.transfer.flatMap {
            $0.term.rawValue == term.rawValue - 1 ? $0.from : nil
        }
        let isRetry = slowDisk.handedOverIn == term
        if predecessor != nil, slowDisk.handedOverIn != nil, !isRetry { return }
        slowDisk.handedOverIn = term
        // The predecessor may have handed over for the same reason.
        handOver(because: reason, avoiding: isRetry ? nil : predecessor)
    }

    private func note(isStalled: Bool, isBehind: Bool) {
        let wasStalled = slowDisk.stall != nil
        let ticks = max(walTicks, backendTicks, prefetchTicks)
        let sync = ticks == walTicks ? "WAL sync" : "database sync"
        let call = ticks > max(walTicks, backendTicks) ? "database read" : sync
        let seconds = ticks * configuration.tickMilliseconds / 1000
        let cause = "a \(call) has not finished for \(seconds)s"
        slowDisk.stall = isStalled ? "\(MemberWords.stalledDisk): \(cause)" : nil
        if isStalled != wasStalled {
            if let diskStall {
                logger.warning("\(diskStall)")
            } else {
                logger.info("disk recovered")
            }
        }
        if isBehind, !slowDisk.isBehind {
            counters.timesBehind += 1
            logger.warning("sending clients to other members until the disk recovers")
        }
        slowDisk.isBehind = isBehind
    }

    /// Transfers the leadership to the connected voter that has acknowledged the most.
    ///
    /// - Parameter avoided: Chosen only if there is no other candidate.
    private func handOver(because reason: String, avoiding avoided: NodeID? = nil) {
        slowDisk.lag.forgetLateness()
        let others = Set(membership.voters.map(\.id)).subtracting([configuration.memberID])
        var candidates = raft.status.progress.filter { progress in
            others.contains(progress.id.member) && connections[progress.id.member] != nil
        }
        if candidates.count > 1 { candidates.removeAll { $0.id == avoided } }
        guard !raft.isTransferringLeadership,
            let target = candidates.max(by: { $0.match < $1.match })
        else { return }
        logger.warning(
            "transferring leadership because of a slow disk",
            metadata: ["to": "\(target.id)", "why": "\(reason)"]
        )
        counters.slowDiskTransfers += 1
        raft.transferLeadership(to: target.id)
    }
}
