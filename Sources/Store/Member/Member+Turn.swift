import Keyspace
import Logging
import Raft
import Storage

extension Member {
    /// Does the pending work, within one turn's budget, and returns the I/O for the shell.
    /// `backendDue` means that the backend's commit interval has elapsed.
    package func turn(backendDue: Bool = false) -> Turn {
        if installation.isDurable {
            output.mustReopen = true
            defer { output = Turn() }
            return output
        }
        var budget = Budget(configuration.limits)
        repeat {
            hasNewWork = false
            leases.demoteIfDeposed()
            runBackgroundTasks()
            flushOrHoldProposals()
            releaseForwardedProposals()
            beginReadRound()
            settle()
            leases.demoteIfDeposed()
            applyCommitted(within: &budget)
            failStrandedProposals()
            answerReads()
            leases.answerAppliedWaiters()
            budget.spendRound()
        } while !budget.isSpent && (raft.hasReady || hasNewWork)

        beginLogReads()
        output.log = commitWaited ? logWrites.takeHeldBack() : logWrites.take()
        commitWaited = false
        logWrites.stamp(now)
        sealBackendBatch(isDue: backendDue)
        releaseBackendBatch()
        output.hasMore = !applyQueue.isEmpty && !isApplyBlocked || raft.hasReady || hasNewWork
        if applyQueue.isEmpty, keyspace.compactStep() == .working { output.hasMore = true }
        defer { output = Turn() }
        return output
    }

    /// Drains Raft's `Ready` output.
    private func settle() {
        while let ready = raft.ready() {
            if let softState = ready.softState { noteLeader(softState) }
            for state in ready.readStates {
                reads.confirm(state.context, at: state.index)
                // The readers that arrived during this round must not wait for another event.
                if reads.isDue { hasNewWork = true }
            }
            for message in ready.messages { dispatch(message) }
        }
    }

    private func dispatch(_ message: Message) {
        switch message.to {
        case .localAppendThread:
            // Append to Raft's in-memory log and stage the WAL write.
            if let snapshot = message.snapshot { replaceLog(by: snapshot) }
            log.append(message.entries)
            deliver(logWrites.stage(message))
        case .localApplyThread:
            applyQueue.append(message)
        default:
            if message.kind == .snapshot {
                requestSnapshot(message)
            } else if message.kind == .vote {
                logWrites.hold(message)
            } else {
                output.messages.append(message)
            }
        }
    }

    private func noteLeader(_ state: SoftState) {
        guard state.leader != knownLeader else { return }
        let former = knownLeader
        knownLeader = state.leader
        output.leaderChanged = true
        hasNewWork = true
        if state.leader == .none {
            logger.info("lost leader", metadata: ["leader": "\(former)", "term": "\(term)"])
            return
        }
        leaderSince = now
        counters.leaderChanges += 1
        upkeep.leaderChanged()
        reads.restartRound()
        logger.info(
            state.role == .leader ? "became leader" : "following leader",
            metadata: ["leader": "\(state.leader)", "term": "\(term)"]
        )
    }

    /// Seals the pending writes into a backend batch when a commit is due or the batch is large.
    /// Only one batch is in flight at a time.
    func sealBackendBatch(isDue: Bool) {
        let isDue = isDue || hasMissedSeal
        hasMissedSeal = isDue && unfinishedCommand != nil
        let isLarge =
            keyspace.pendingOperations >= configuration.limits.operationsPerBatch
            || keyspace.pendingBytes >= configuration.limits.pendingBytes / 4
        guard backendBatch == nil, isDue || isLarge, let batch = keyspace.sealBatch() else {
            return
        }
        invariant(
            keyspace.consistentIndex == appliedIndex.rawValue,
            "backend batch ends at entry \(keyspace.consistentIndex), not at \(appliedIndex)"
        )
        backendBatch = (batch.number, appliedIndex)
        heldBatch = batch
    }

    /// The backend must never have an entry that a power loss could take from the log.
    private func releaseBackendBatch() {
        guard let batch = heldBatch, let applied = backendBatch?.applied, isStable(applied) else {
            return
        }
        (output.backend, heldBatch) = (batch, nil)
        slowDisk.backendSince = now
    }
}

/// The work that one turn may still do.
struct Budget {
    private var entries: Int
    private var bytes: Int
    private var keys: Int

    init(_ limits: MemberConfiguration.Limits) {
        entries = limits.entriesPerTurn
        bytes = limits.bytesPerTurn
        keys = limits.keysPerTurn
    }

    var isSpent: Bool {
        entries <= 0 || bytes <= 0 || keys <= 0
    }

    /// Each loop iteration costs budget, because a reply can trigger a new request at once.
    mutating func spendRound() {
        entries -= 1
    }

    mutating func spend(keys count: Int) {
        keys -= count
    }

    mutating func spend(_ entry: Entry) {
        entries -= 1
        bytes -= entry.data.count
    }
}
