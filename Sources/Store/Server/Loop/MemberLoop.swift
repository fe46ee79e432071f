import EtcdProto
import Keyspace
import Logging
import Member
import NIOCore
import Raft
import Storage

/// The event loop that owns a member and makes all calls into it, synchronously.
///
/// Inputs (requests, peer messages, disk completions, ticks) go to the member at once. One turn
/// then processes all inputs from one poll of the sockets, so a burst of requests becomes one
/// proposal, one write and one sync.
final class MemberLoop {
    let eventLoop: any EventLoop
    private(set) var replica: Replica
    let logger: Logger
    private(set) var transport: PeerTransport
    /// Holds snapshot files while they are sent or received.
    let spool: SnapshotSpool
    let installer: SnapshotInstaller
    private let heartbeat: TimeAmount
    /// Terminates the process.
    private let onFatal: (Fatal) -> Void
    /// Called once, when the member serves for the first time.
    var onReady: (() -> Void)?
    /// Called with each turn's key changes, before that turn's reads run or its messages are sent.
    var onChanges: (([[Change]]) -> Void)?
    /// Called with `Turn.earlyChanges`, after `onChanges`.
    var onEarlyChanges: (([Change]) -> Void)?
    /// Called before `onChanges`, after a turn that changed users or roles, or turned
    /// authentication on or off.
    var onAuthChanged: (() -> Void)?
    /// Turning authentication on does not raise its revision.
    private var knownAuth = (revision: UInt64(0), isEnabled: false)
    var onLoggedWrites: (([LoggedWrite]) -> Void)?
    /// Called at each tick while the member is behind because of its disk.
    var onBehind: (() -> Void)?
    /// Called after the member is reopened with a new keyspace.
    var onReopened: (() -> Void)?
    /// Called once, shortly before a removed member exits.
    var onRemoved: (() -> Void)?

    private var isTurnScheduled = false
    private(set) var isStopped = false
    private var ticker: Scheduled<Void>?
    private var nextTick = NIODeadline.now()
    private var hasPostponedTick = false
    private var nextExtraHeartbeat = NIODeadline.now()
    private var nextFileCheck = NIODeadline.now()
    var memory = MemoryRelease()
    /// Ticks skipped since the last one.
    private var missedTicks = 0
    private(set) var lateHeartbeats = 0
    private(set) var compactionTimings = CompactionTimings()
    private var backendTimer: Scheduled<Void>?
    var isBackendDue = false
    var isMeasuringFreeSpace = false

    private(set) var isCommitting = false
    private var leaderWaiters: [UInt64: (id: MemberID?, done: (Bool) -> Void)] = [:]
    private var nextLeaderWaiter: UInt64 = 0
    private let leaderRequests = LeaderRequests()
    /// Callers of `flushBackend`, and the number of commits that each still waits for.
    var flushes: [(commits: Int, done: () -> Void)] = []
    let views = ViewSlots()
    let coldReads = RangeThreads(waitsForDisk: true)
    /// Limits the concurrent snapshots for clients.
    let snapshotFiles = ViewSlots()
    var compactionHashes = CompactionHashes()
    /// The first caller's run is in progress. Each gets its own, as they asked at different times.
    var defragmentations: [(Result<Void, EtcdError>) -> Void] = []
    /// When the backend was asked for the present run.
    var defragmentingSince: NIODeadline?
    /// The last finished compaction that was seen; nil before the first turn.
    var notedCompaction: Int64?
    /// Callers of `awaitCompaction`.
    var compactionWaiters: [(revision: Int64, done: () -> Void)] = []
    /// Local reads that are ready to run, in order.
    private var reads = CircularBuffer<() -> Void>()
    private var isPerformingReads = false
    /// Reads yield to sockets and timers after this long.
    private static let readTime = TimeAmount.milliseconds(2)

    init(
        eventLoop: any EventLoop,
        replica: Replica,
        reopen: @escaping () throws(Fatal) -> Replica,
        identity: PeerIdentity,
        dialer: PeerDialer,
        spool: SnapshotSpool,
        logger: Logger,
        onFatal: @escaping (Fatal) -> Void
    ) {
        self.eventLoop = eventLoop
        self.replica = replica
        installer = SnapshotInstaller(openReplica: reopen)
        self.spool = spool
        self.logger = logger
        self.onFatal = onFatal
        heartbeat = .milliseconds(Int64(replica.member.configuration.tickMilliseconds))
        let mailbox = WeakLoopReference()
        let context = PeerContext(
            identity: identity,
            dialer: dialer,
            eventLoop: eventLoop,
            logger: logger,
            receive: { mailbox.loop?.receive($0) },
            onRemoved: { mailbox.loop?.removedAccording(to: $0) }
        )
        transport = PeerTransport(
            context: context,
            events: PeerEvents(
                unreachable: { mailbox.loop?.member.reportUnreachable($0) },
                connection: { mailbox.loop?.connectionChanged($0, isConnected: $1) },
                refused: { mailbox.loop?.refused(by: $0, hasOpenStreams: $1) }
            )
        )
        mailbox.loop = self
    }

    /// Lets the transport's closures be created before the loop that they call.
    private final class WeakLoopReference {
        weak var loop: MemberLoop?
    }

    var member: Member { replica.member }
    private var log: LogWriter { replica.log }
    var backend: BackendThread { replica.backend }
    /// A batch is being committed, or waits for the WAL first.
    var isBackendBusy: Bool { isCommitting || member.holdsBackendBatch }
    var isIdle: Bool { isStopped || installer.isReopening }
    var requestTimeout: TimeAmount { heartbeat * Int64(member.configuration.requestTimeoutTicks) }

    func start() {
        member.keyspace.prefetches = true
        transport.start()
        transport.update(member.membership)
        nextTick = .now() + heartbeat
        scheduleTick()
        wake()
    }

    /// Stops taking turns, leaving the files as they are.
    func halt() {
        isStopped = true
        ticker?.cancel()
        backendTimer?.cancel()
        transport.stop()
        dropMaintenance()
    }

    // MARK: Inputs

    /// Schedules a turn for after the sockets have been read. Call it after giving the member any
    /// input.
    func wake() {
        guard !isTurnScheduled, !isIdle else { return }
        isTurnScheduled = true
        eventLoop.assumeIsolated().execute {
            self.isTurnScheduled = false
            self.takeTurn()
        }
    }

    /// Like `wake`, but lets the sockets be polled again first. The event loop otherwise runs all
    /// immediate tasks, and any that they add, before it polls.
    private func wakeLater() {
        guard !isTurnScheduled, !isIdle else { return }
        isTurnScheduled = true
        // The pause starts after the queued flushes, or it would be over before they are.
        eventLoop.assumeIsolated().execute {
            self.scheduleTurn(in: .microseconds(50))
        }
    }

    private func scheduleTurn(in pause: TimeAmount) {
        eventLoop.assumeIsolated().scheduleTask(in: pause) {
            self.isTurnScheduled = false
            self.takeTurn()
        }
    }

    /// Reads the local state as soon as the turn's work is done; many reads, or long ones, are
    /// spread over several turns.
    func perform(_ read: @escaping () -> Void) {
        reads.append(read)
        // Waking for the next slice of a long read would start a turn before any socket is read.
        if !isPerformingReads { wake() }
    }

    private func performReads() {
        guard !reads.isEmpty else { return }
        isPerformingReads = true
        defer { isPerformingReads = false }
        let end = NIODeadline.now() + Self.readTime
        while let read = reads.popFirst() {
            read()
            if NIODeadline.now() >= end { break }
        }
        if !reads.isEmpty { wakeLater() }
    }

    func receive(_ message: Message) {
        guard !isIdle else { return }
        transport.metrics[message.from.member]?.bytesReceived += message.encodedSize
        member.receive(message)
        wake()
    }

    func connectionChanged(_ peer: MemberID, isConnected: Bool) {
        if isConnected {
            member.peerConnected(peer)
            askVersion(of: peer)
        } else {
            member.peerDisconnected(peer)
            member.reportVersion(nil, of: peer)
        }
        wake()
    }

    private func refused(by peer: MemberID, hasOpenStreams: Bool) {
        guard !isIdle else { return }
        member.peerRefused(peer, hasOpenStreams: hasOpenStreams)
        wake()
    }

    /// A peer's version cannot change while it is connected, so it is fetched once per connection,
    /// with retries.
    private func askVersion(of peer: MemberID) {
        transport.askVersion(of: peer) { version in
            guard !self.isStopped, let link = self.transport.link(to: peer), link.isConnected else {
                return
            }
            if let version {
                self.member.reportVersion(version, of: peer)
                self.wake()
            } else {
                self.eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) {
                    self.askVersion(of: peer)
                }
            }
        }
    }

    private func removedAccording(to peer: MemberID) {
        let what = "was permanently removed from the cluster (reported by member \(peer))"
        leave(in: .milliseconds(100), what)
    }

    // MARK: Time

    private func scheduleTick() {
        guard !isStopped else { return }
        ticker = eventLoop.assumeIsolated().scheduleTask(deadline: nextTick) { self.tick() }
    }

    /// After a stall (a paused process or a long turn), peer messages may be waiting in the
    /// sockets, and ticking first could start an election against a healthy leader. So the tick is
    /// postponed once to read the sockets, and the missed ticks are skipped.
    private func tick() {
        guard !isStopped else { return }
        let now = NIODeadline.now()
        let delay = now - nextTick
        if delay > heartbeat {
            noticeLateness()
            missedTicks += Int(delay.nanoseconds / heartbeat.nanoseconds)
        }
        if delay > heartbeat, !hasPostponedTick {
            logger.warning(
                "event loop stalled; skipping missed ticks",
                metadata: ["milliseconds": "\(delay.nanoseconds / 1_000_000)"]
            )
            if member.isLeader { lateHeartbeats += 1 }
            hasPostponedTick = true
            nextTick = now + .milliseconds(1)
            return scheduleTick()
        }
        hasPostponedTick = false
        if !installer.isReopening {
            member.tick(missed: missedTicks)
            if member.isBehind { onBehind?() }
        }
        missedTicks = 0
        memory.releaseIfDue(at: now, backend: backend)
        if now >= nextFileCheck, !isIdle {
            nextFileCheck = now + .seconds(2)
            backend.putBackDeletedFiles(logger)
        }
        wake()
        nextTick = delay > heartbeat ? now + heartbeat : nextTick + heartbeat
        scheduleTick()
    }

    /// Tells the member how many ticks are overdue. Leases granted or renewed now must not count
    /// from the last tick. Call it before any lease request, which can be read before the tick.
    func noticeLateness() {
        let delay = .now() - nextTick
        guard delay > .zero else { return }
        let ticks = Int(delay.nanoseconds / heartbeat.nanoseconds) + 1
        member.noticeLateness(ticks: missedTicks + ticks)
    }

    /// Sends extra heartbeats. Call it during long work between turns, or the followers would take
    /// the silence for a failure.
    func sendExtraHeartbeats() {
        let now = NIODeadline.now()
        guard now > nextTick, now > nextExtraHeartbeat, !isIdle else { return }
        nextExtraHeartbeat = now + heartbeat
        transport.send(member.extraHeartbeats)
    }

    private func backendSoon() {
        guard backendTimer == nil, !isIdle,
            member.keyspace.pendingOperations > 0 || backend.backend.upkeep != .idle
        else { return }
        backendTimer = eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(100)) {
            self.backendTimer = nil
            self.isBackendDue = true
            self.wake()
        }
    }

    // MARK: Turns

    private func takeTurn() {
        guard !isIdle else { return }
        noticeLateness()
        let due = isBackendDue && !isBackendBusy
        if due { isBackendDue = false }
        let start = NIODeadline.now()
        let turn = member.turn(backendDue: due)
        compactionTimings.noteTurn(since: start, member.keyspace)
        if let index = turn.lostUpTo { return fail(.lostEntries(upTo: index)) }
        if let (number, batch) = turn.log { write(batch, number: number) }
        let auth = (member.keyspace.auth.revision, member.keyspace.auth.isEnabled)
        if knownAuth != auth {
            knownAuth = auth
            onAuthChanged?()
        }
        if !turn.changes.isEmpty { onChanges?(turn.changes) }
        if !turn.earlyChanges.isEmpty { onEarlyChanges?(turn.earlyChanges) }
        if !turn.loggedWrites.isEmpty { onLoggedWrites?(turn.loggedWrites) }
        if turn.membershipChanged {
            transport.update(member.membership)
            // A sole voter may campaign now and need not wait for a tick.
            wake()
        }
        if !turn.messages.isEmpty { send(turn.messages) }
        if turn.mustReopen { return reopen() }
        for message in turn.snapshots { sendSnapshot(message) }
        for read in turn.logReads { readLog(read) }
        if let prefetch = turn.prefetch { prefetchForApplying(prefetch) }
        if turn.needsFreeSpace { measureFreeSpace() }
        if let batch = turn.backend { commit(batch) }
        if turn.becameReady {
            onReady?()
            onReady = nil
        }
        if turn.leaderChanged { answerLeaderWaiters() }
        if let term = turn.settledTerm { leaderRequests.fail(before: term) }
        if turn.removedSelf { leave(in: .seconds(1), "was removed from the cluster") }
        if let index = turn.releaseLogBefore { release(before: index) }
        if isStopped { return }
        if turn.hasMore { wakeLater() }
        performReads()
        answerCompactionWaiters()
        hashCompaction()
        backendSoon()
    }

    /// Announcements of a commit index go out after the turn's responses to clients, which are
    /// flushed by a task that is already queued.
    private func send(_ messages: [Message]) {
        guard messages.allSatisfy({ $0.kind == .append && $0.entries.isEmpty }) else {
            return transport.send(messages)
        }
        eventLoop.assumeIsolated().execute { self.transport.send(messages) }
    }

    private func write(_ batch: LogBatch, number: UInt64) {
        let loop = NIOLoopBound(self, eventLoop: eventLoop)
        log.submit(batch) { result in
            loop.eventLoop.execute { loop.value.logged(number, result) }
        }
    }

    private func logged(_ number: UInt64, _ result: Result<Void, WALError>) {
        guard !isIdle else { return }
        switch result {
        case .success:
            member.logged(number)
            wake()
        case .failure(let error): fail(.log(error))
        }
    }

    private func release(before index: LogIndex) {
        let loop = NIOLoopBound(self, eventLoop: eventLoop)
        log.release(before: index) { result in
            guard case .failure(let error) = result, error != .stopped else { return }
            loop.eventLoop.execute {
                // Harmless: the next release retries.
                loop.value.logger.warning(
                    "failed to purge old WAL segments",
                    metadata: ["why": "\(error)"]
                )
            }
        }
    }

    private func commit(_ batch: WriteBatch) {
        isCommitting = true
        let loop = NIOLoopBound(self, eventLoop: eventLoop)
        backend.commit(batch) { result in
            loop.eventLoop.execute { loop.value.committed(batch.number, result) }
        }
    }

    private func committed(_ number: UInt64, _ result: Result<Void, BackendError>) {
        isCommitting = false
        // After `halt`, the backend may already be closed.
        guard !isIdle else { return }
        switch result {
        case .success:
            member.committed(number)
            wake()
        case .failure(let error): return fail(.backend(error))
        }
        answerFlushes()
        followUpkeep()
    }

    // MARK: Reopening

    /// Closes and reopens the replica after a snapshot is installed, as a restart would.
    /// Connections stay open; pending requests fail.
    private func reopen() {
        logger.info("reopening WAL and backend after installing a snapshot")
        member.abandon()
        backendTimer?.cancel()
        backendTimer = nil
        installer.close(replica, on: eventLoop) { self.finishReopening() }
    }

    private func finishReopening() {
        isCommitting = false
        isBackendDue = false
        guard !isStopped else { return }
        do throws(Fatal) {
            let former = member
            replica = try installer.openReplica()
            member.inheritCounters(from: former)
            member.keyspace.prefetches = true
        } catch {
            return fail(error)
        }
        onReopened?()
        transport.update(member.membership)
        // The new member starts without any record of the open connections.
        for peer in transport.connected { connectionChanged(peer, isConnected: true) }
        dropMaintenance()
        wake()
    }

    // MARK: Leadership

    /// Calls back with true once member `id` is the leader, or with false after an election
    /// timeout.
    func awaitLeader(_ id: MemberID, _ done: @escaping (Bool) -> Void) {
        awaitLeader(id, within: heartbeat * Int64(member.configuration.electionTicks), done)
    }

    /// Waits up to `time` for member `id` to become the leader; nil means any leader.
    func awaitLeader(
        _ id: MemberID?,
        within time: TimeAmount,
        _ done: @escaping (Bool) -> Void
    ) {
        if member.hasLeader, id == nil || member.leader == id { return done(true) }
        let number = nextLeaderWaiter
        nextLeaderWaiter += 1
        leaderWaiters[number] = (id, done)
        eventLoop.assumeIsolated().scheduleTask(in: time) {
            self.leaderWaiters.removeValue(forKey: number)?.done(false)
        }
    }

    /// Sends a request to the leader. It fails early if that leader is replaced.
    func askLeader(
        _ request: PeerRequest,
        at url: ListenURL,
        _ reply: @escaping PeerClient.Reply
    ) {
        transport.client.ask(request, at: url, leaderRequests.track(in: member.term, reply))
    }

    private func answerLeaderWaiters() {
        guard member.hasLeader else { return }
        let leader = member.leader
        for (number, waiter) in leaderWaiters where waiter.id == nil || waiter.id == leader {
            leaderWaiters[number] = nil
            waiter.done(true)
        }
    }

    /// Before a leader stops, transfers leadership to the longest-connected voter to avoid an
    /// election timeout. Calls back when the transfer has finished or timed out, or at once if
    /// there is nothing to transfer.
    func handOver(_ done: @escaping () -> Void) {
        guard !isStopped, member.isLeader, let heir = member.heir else { return done() }
        logger.info("leadership transfer starting", metadata: ["to": "\(heir)"])
        member.transferLeadership(to: heir)
        wake()
        awaitLeader(heir) { isLeader in
            if !isLeader { self.logger.warning("leadership transfer timed out") }
            done()
        }
    }

    // MARK: Shutdown

    func fail(_ fatal: Fatal) {
        guard !isStopped else { return }
        halt()
        onFatal(fatal)
    }

    /// Closes the WAL and the backend. Call after `halt`.
    func closeFiles() -> EventLoopFuture<Void> {
        let closed = installer.closing ?? eventLoop.makeSucceededVoidFuture()
        return closed.assumeIsolated().flatMap {
            let backend = self.replica.backend
            let stopped = self.replica.stopThreads(on: self.eventLoop)
            return stopped.assumeIsolated().map {
                backend.putBackDeletedFilesNow(self.logger)
                backend.backend.close()
            }.nonisolated()
        }.nonisolated()
    }

    /// A removed member exits after a short delay, so that its last messages reach peers and
    /// clients.
    private func leave(in delay: TimeAmount, _ what: String) {
        onRemoved?()
        onRemoved = nil
        eventLoop.assumeIsolated().scheduleTask(in: delay) {
            self.fail(
                Fatal(
                    .removed,
                    "member \(self.transport.identity.memberID) \(what)",
                    remedy: "start a new member with an empty data directory"
                )
            )
        }
    }
}
