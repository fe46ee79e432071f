package import EtcdProto
package import Keyspace
package import Logging
package import Raft
package import Storage

/// One etcd member as a synchronous state machine: Raft, log and keyspace, without sockets, threads
/// or a clock. The shell (the I/O layer that owns it) feeds it events through `tick`, `receive`,
/// `propose`, `read`, `logged` and `committed`, and then calls `turn()`, which does the pending
/// work and returns the I/O to perform.
///
/// An entry's path: propose -> `Turn.log` -> (durable on a quorum) -> commit -> applied to the
/// keyspace -> reply -> (durable here) -> `Turn.backend` -> `committed`. The in-memory keyspace may
/// be ahead of this member's WAL; the backend never is.
///
/// Replies run inside `turn` and `tick`. They may call only `propose` and `read`.
///
/// Start reading at `Member+Turn` (the loop) and `Startup` (recovery).
package final class Member {
    package private(set) var configuration: MemberConfiguration
    package let keyspace: Keyspace
    let logger: Logger

    // Consensus.
    var raft: RaftNode
    let log: MemoryLog
    var logWrites: LogWrites
    private var lastAcknowledgement = LastAcknowledgement()
    /// An unwritten commit index has waited a tick and goes to the WAL in the next turn.
    var commitWaited = false
    var applyQueue = ApplyQueue()
    /// The entry after `appliedIndex`, if it is too large for one turn and is partly applied.
    var unfinishedCommand: Command?
    package var applyObserver: (any ApplyObserver)?
    /// The last entry applied to the keyspace.
    package internal(set) var appliedIndex: LogIndex
    package internal(set) var membership: Membership
    /// Raft's configuration as of `appliedIndex`.
    package internal(set) var confState: ConfState

    // Requests.
    var requestIDs: RequestIDs
    var waiters = Waiters()
    var proposals = ProposalQueue()
    var reads = ReadRounds()
    var failover = Failover()
    var election = EarlyElection()
    var tokens: SimpleTokens
    var writeLog: WriteLog
    /// Set when another loop iteration has work: a request, a new leader or a membership change.
    var hasNewWork = false
    /// Replies to applied membership changes. They wait until Raft knows that the change is
    /// applied, because only then can the next one be proposed.
    var appliedChanges: [() -> Void] = []

    // Time and timers.
    var now: Tick = 0
    /// As of the last turn.
    var knownLeader = NodeID.none
    var leaderSince: Tick = 0
    var connections: [MemberID: Tick] = [:]
    private var hasHastenedElection = false
    var peerVersions: [MemberID: ServerVersion] = [:]
    var upkeep = BackgroundTasks()
    /// Nil if automatic compaction is disabled.
    var autoCompaction: AutoCompaction?
    private(set) lazy var leases = LeaseManager(member: self)

    // Disks.
    let backend: any Backend
    let quota: Quota
    /// Replies that wait for this member's NOSPACE alarm to be applied.
    var spaceAlarmWaiters: [() -> Void] = []
    var logCompaction: LogCompaction
    var logReads = LogReads()
    /// A backend batch was due while an entry was unfinished.
    var hasMissedSeal = false
    var installation = SnapshotInstallation()
    var outgoingSnapshots = OutgoingSnapshots()
    /// The batch that is sealed and not committed yet, and the last entry in it.
    var backendBatch: (number: UInt64, applied: LogIndex)?
    /// That batch, while it waits for the log to be durable up to its last entry.
    var heldBatch: WriteBatch?
    var slowDisk = SlowDisk()
    /// The last entry whose effect is durable in the backend.
    var durableAppliedIndex: LogIndex

    package internal(set) var counters = MemberCounters()

    /// The output of the next turn.
    var output = Turn()

    /// Recovers a member from its WAL and keyspace. `contents` is the result of `Startup.openLog`,
    /// including any bootstrap entries. `backend` must be the keyspace's backend.
    package init(
        configuration: MemberConfiguration,
        keyspace: Keyspace,
        backend: any Backend,
        contents: WAL.Contents,
        logger: Logger
    ) throws(StartError) {
        let state = try RecoveredState(contents: contents, keyspace: keyspace)
        try state.refuseNewerCluster(than: configuration.serverVersion)
        self.configuration = configuration
        self.keyspace = keyspace
        self.backend = backend
        quota = Quota(configured: configuration.quotaBackendBytes)
        writeLog = WriteLog(prefixes: configuration.writeLogPrefixes)
        let tokenMilliseconds = configuration.simpleTokenSeconds * 1_000
        tokens = SimpleTokens(ttl: configuration.ticks(milliseconds: tokenMilliseconds))
        keyspace.compactionBatchLimit = configuration.compactionBatchLimit
        keyspace.hashesCompactions = configuration.hashesCompactions
        autoCompaction = configuration.autoCompaction.map { policy in
            AutoCompaction(policy, now: 0, tickMilliseconds: configuration.tickMilliseconds)
        }
        self.logger = logger
        membership = state.membership
        confState = state.confState
        log = state.log
        appliedIndex = state.applied
        durableAppliedIndex = state.applied
        logCompaction = LogCompaction(state, configuration)
        if state.holdsHigherVersion { logCompaction.raiseBarrier(to: state.applied) }
        logWrites = LogWrites(hardState: log.hardState)
        requestIDs = RequestIDs(
            member: configuration.memberID,
            startMilliseconds: configuration.startMilliseconds
        )
        keyspace.leaseRules = configuration.leaseRules(in: state.membership.clusterVersion)
        output.removedSelf = state.membership.isRemoved(configuration.memberID)
        do {
            raft = try RaftNode(Member.raftConfiguration(configuration, state))
        } catch {
            throw .raft("\(error)")
        }
    }

    private static func raftConfiguration(
        _ configuration: MemberConfiguration,
        _ state: RecoveredState
    ) -> RaftNode.Configuration {
        var raft = RaftNode.Configuration.production(
            id: configuration.memberID.node,
            log: state.log,
            applied: state.applied,
            seed: configuration.seed
        )
        raft.electionTicks = configuration.electionTicks
        raft.heartbeatTicks = configuration.heartbeatTicks
        raft.maxUncommittedSize = configuration.limits.pendingBytes
        // Appends that a slow follower has not read wait in the transport's memory.
        raft.maxInflightBytes = max(configuration.limits.pendingBytes, 4 << 20)
        raft.preVote = configuration.preVote
        return raft
    }
}

// MARK: - Events from the shell
extension Member {
    /// Advances time by one tick. After a stall, deliver the queued messages first. Missed ticks
    /// count only for leases and tokens, whose TTLs are in real seconds.
    package func tick(missed: Int = 0) {
        now += 1
        countLeaderSilence()
        campaignIfDue()
        raft.tick()
        expireRequests()
        repeatReadRound()
        runAutoCompaction()
        compactSurplusLog()
        watchLogRoom()
        watchDisk()
        leases.tick(missed: missed)
        tokens.advance(by: 1 + missed)
        commitWaited = true
    }

    /// Handles a peer's message. The transport has already checked the cluster ID and that the
    /// sender is not removed. Drops messages that no correct peer sends.
    package func receive(_ message: Message) {
        if let reason = message.reasonToRefuse {
            logger.warning(
                "dropped Raft message from peer",
                metadata: [
                    "from": "\(message.from)", "kind": "\(message.kind)", "why": "\(reason)",
                ]
            )
            return
        }
        // A heartbeat never commits past the acknowledged index, so this member has lost entries.
        if message.kind == .heartbeat, message.commit > raft.lastLogIndex,
            message.term >= raftStatus.term
        {
            output.lostUpTo = message.commit
            return
        }
        if holdsProposal(message) || lacksRoom(for: message) || outranksRival(message) { return }
        if queuesProposal(message) { return }
        step(message.normalizedForRaft)
        noteContact(message)
    }

    /// Call when the WAL batches up to `number` are durable.
    package func logged(_ number: UInt64) {
        deliver(logWrites.logged(number))
        installation.logged(number)
    }

    /// Changes the `MemberConfiguration.Limits` of the same names.
    package func limitWrites(pendingBytes: Int, waitingBytes: Int, indexBytes: Int = .max) {
        configuration.limits.indexBytes = indexBytes
        configuration.limits.pendingBytes = pendingBytes
        configuration.limits.waitingBytes = waitingBytes
        raft.limitUncommittedSize(to: pendingBytes)
    }

    package func reportUnreachable(_ id: MemberID) {
        raft.reportUnreachable(id.node)
        noteBrokenLink(to: id)
    }

    package func peerConnected(_ id: MemberID) {
        if connections[id] == nil { connections[id] = now }
        hastenFirstElection()
        campaignIfNeverLed()
    }

    /// Shortens the first election timeout once two peers are connected. As in etcd, this applies
    /// only within 5 s of startup.
    private func hastenFirstElection() {
        guard configuration.hastensFirstElection, !hasHastenedElection, connections.count > 1,
            now <= configuration.ticks(milliseconds: 5_000)
        else { return }
        hasHastenedElection = true
        raft.hastenElection()
    }

    package func peerDisconnected(_ id: MemberID) {
        connections[id] = nil
        noteBrokenLink(to: id)
        noteDisconnection(of: id)
    }

    /// Records a peer's version; nil if the peer no longer responds.
    package func reportVersion(_ version: ServerVersion?, of id: MemberID) {
        peerVersions[id] = version
    }

    /// The preferred leadership transferee: the other voter that has been connected longest.
    package var heir: MemberID? {
        membership.voters
            .filter { $0.id != configuration.memberID && connections[$0.id] != nil }
            .min { (connections[$0.id] ?? 0, $0.id) < (connections[$1.id] ?? 0, $1.id) }?
            .id
    }

    package func transferLeadership(to id: MemberID) {
        raft.transferLeadership(to: id.node)
    }

    func step(_ message: Message) {
        if message.kind == .timeoutNow { slowDisk.transfer = (message.from, message.term) }
        if case .proposalDropped(.uncommittedSizeExceeded)? = stepOrLog(message) {
            queue(forwarded: message)
        }
    }

    /// Returns why Raft refused the message, if it did.
    func stepOrLog(_ message: Message) -> StepError? {
        do throws(StepError) {
            try raft.step(message)
            return nil
        } catch {
            logger.debug(
                "failed to process Raft message",
                metadata: ["from": "\(message.from)", "kind": "\(message.kind)", "why": "\(error)"]
            )
            return error
        }
    }

    /// Routes messages to peers, or back into Raft if they are addressed to this member.
    func deliver(_ messages: [Message]) {
        for message in messages {
            if message.to == raft.id {
                step(message)
            } else if !lastAcknowledgement.isRepeated(by: message, at: now) {
                output.messages.append(message)
            }
        }
    }
}
