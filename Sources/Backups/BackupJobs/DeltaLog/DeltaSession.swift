import Backup
import ClusterAPI
import ClusterModel
import Controller
import EtcdProto
import ProcessesAndFiles

/// One watch on one member, whose changes are cut into segments and uploaded.
struct DeltaSession: Sendable {
    enum End: Sendable {
        /// The member stopped responding. Has the revision to resume from, and the reason.
        case lost(Int64, String)
        case flaw(DeltaBuilder.Discontinuity)
        case queueFull
        /// The cluster's timeline, spec or operator has changed, or it is stopping.
        case changed
        case failed(OperatorError)
    }

    private let record: ClusterRecord
    private let cluster: ClusterDirectory
    private let writer: DeltaWriter
    private let client: any JobClient
    private let collector: DeltaCollector
    private let start: Int64
    private let isSuperseded: @Sendable () -> Bool
    private let uploadDue = WakeSignal()
    private let usersChanged = WakeSignal()
    private let leasesArrived = WakeSignal()
    private let copyUsers: @Sendable () async throws(OperatorError) -> Void

    /// - Parameter start: The first revision to watch.
    init(
        _ record: ClusterRecord,
        _ cluster: ClusterDirectory,
        _ writer: DeltaWriter,
        _ client: any JobClient,
        from start: Int64,
        copyUsers: @escaping @Sendable () async throws(OperatorError) -> Void,
        isSuperseded: @escaping @Sendable () -> Bool
    ) {
        self.copyUsers = copyUsers
        self.isSuperseded = isSuperseded
        self.record = record
        self.cluster = cluster
        self.writer = writer
        self.client = client
        self.start = start
        let id = UInt64(record.clusterID, radix: 16) ?? 0
        var builder = DeltaBuilder(of: id, from: start)
        if let sample = writer.sample(before: start) { builder.add(sample) }
        collector = DeltaCollector(builder)
    }

    func run() async -> End {
        await withTaskGroup(of: End.self) { group in
            group.addTask { await watch() }
            group.addTask { await save() }
            group.addTask { await send() }
            group.addTask { await saveUsers() }
            group.addTask { await askForTTLs() }
            var end = await group.next() ?? .changed
            group.cancelAll()
            // A failed write is reported even if another task ended first.
            for await other in group {
                if case .failed = other { end = other }
            }
            // More may have been saved meanwhile.
            if case .lost(_, let why) = end { return .lost(await collector.saved + 1, why) }
            return end
        }
    }

    /// Saves what was received since the last flush, once no member can send it again.
    ///
    /// - Parameter ended: When the session ended.
    func saveRest(ended: Timestamp) async throws(OperatorError) {
        await collector.finish(at: ended.milliseconds, leaseTTL: Self.endedLeaseTTL)
        while var delta = await collector.cut() {
            delta.authRevision = writer.lastAuthRevision
            try writer.add(delta, isOnlyCopy: true)
        }
        _ = writer.send()
        await waitForUploads()
        try writer.tell()
    }

    /// The limit on bytes received but not yet persisted; further changes wait in the member.
    private static let maxBufferedBytes: Int64 = 40 << 20
    /// Waking up for every change costs more than handling it, so changes gather for this long.
    private static let batchPause = Duration.milliseconds(50)
    /// No pause follows a batch of this many bytes, because the watch may be behind.
    private static let smallBatch: Int64 = 64 << 10

    /// Seconds. A lease that has already expired gets a short TTL, so that it expires again soon.
    static let endedLeaseTTL: Int64 = 5

    private var hasOnlyEmbeddedMembers: Bool {
        record.applied.spec.isEmbedded && record.accepted.spec.isEmbedded && !record.isExternal
            && !record.activity.isAdopting
    }

    private func watch() async -> End {
        var why = "the member closed the watch"
        var flaw: DeltaBuilder.Discontinuity?
        do throws(MemberError) {
            try await client.watch(from: start, inFragments: hasOnlyEmbeddedMembers) { responses in
                let before = await collector.byteCount
                flaw = await collector.add(responses)
                if flaw != nil { return false }
                if await collector.hasUnknownLeases { leasesArrived.ring() }
                let isWhole = responses.last?.fragment != true
                if isWhole, await collector.byteCount - before < DeltaSession.smallBatch {
                    await host.sleep(DeltaSession.batchPause, nil)
                }
                while await collector.byteCount > DeltaSession.maxBufferedBytes, !Task.isCancelled {
                    await host.sleep(.milliseconds(20), nil)
                }
                return true
            }
        } catch {
            why = error.description
        }
        if let flaw { return .flaw(flaw) }
        // Unsaved revisions are requested again.
        return .lost(await collector.saved + 1, why)
    }

    /// Samples the clock and the cluster's revision once a second, and saves the received changes
    /// when a flush is due.
    private func save() async -> End {
        let spec = record.accepted.spec.backup.continuous
        var last = host.clocks.monotonicNow()
        var answered = last
        var term: UInt64 = 0
        var firstRead: Int64?
        let directory = LogDirectory(of: cluster.backups)
        do throws(OperatorError) {
            try writer.tell()
            while !Task.isCancelled {
                guard let now = try cluster.record(), isWanted(by: now) else { return .changed }
                let stop = now.plannedStop?.stage == .flushing ? now.plannedStop : nil
                let isLast = stop != nil || cluster.backups.wantsLastFlush
                let read = await read(since: &term)
                if let read {
                    if let evidence = revert(at: read.moment.revision) {
                        try writer.recordDivergence()
                        return .failed(OperatorError(reverted: record, evidence))
                    }
                    let isFirst = firstRead == nil
                    let missed = isFirst ? writer.samples(from: start, before: read.moment) : []
                    if isFirst { firstRead = read.moment.revision }
                    for moment in missed + [read.moment] { await collector.add(moment) }
                    writer.remember(read.moment)
                    writer.note(read)
                    answered = host.clocks.monotonicNow()
                    await waitForWatch(toReach: read.moment.revision)
                }
                // Without reads nothing can be saved, and changes would pile up in memory.
                // One read that times out is enough if another member can take over.
                let timeout = Duration.seconds(now.voters.count > 1 ? 5 : 60)
                if read == nil, host.clocks.monotonicNow() - answered >= timeout {
                    return .lost(await collector.saved + 1, "the member does not respond to reads")
                }
                let received = await collector.received
                let size = await collector.byteCount
                // The revision that killed the last job may follow small ones, and can still kill
                // this job while it is saved.
                let isPast = received >= max(start, firstRead ?? .max) && size < 4 << 20
                if isPast { try directory.forgetAttempts() }
                if isLast || size >= min(spec.flushSize.bytes, DeltaSession.maxBufferedBytes)
                    || host.clocks.monotonicNow() - last >= spec.flushInterval
                {
                    // If the key has been removed, these changes may follow an unencrypted full
                    // backup, and a restore must not need the key for them.
                    guard try hasCurrentSettings() else { return .changed }
                    last = host.clocks.monotonicNow()
                    var deltas: [Delta] = []
                    while let delta = await collector.cut() { deltas.append(delta) }
                    // Read the auth revision after all the changes in these segments.
                    let authRevision = await client.authRevision()
                    for var delta in deltas {
                        delta.authRevision = authRevision ?? writer.unknownAuthRevision
                        try writer.add(delta)
                        try directory.forgetAttempts()
                    }
                    note(authRevision, after: read)
                    if !deltas.isEmpty { uploadDue.ring() }
                    try writer.tell()
                } else if writer.users.hasChangedLately, read != nil {
                    note(await client.authRevision(), after: read)
                }
                if isLast, let read, await collector.saved >= read.moment.revision,
                    !writer.users.isCopyDue
                {
                    try writer.noteFlush(for: stop)
                    // A stop waits for that backup, and clients write meanwhile.
                    if stop == nil || !writer.awaitsFullBackup(of: cluster) {
                        await waitForUploads()
                        return .changed
                    }
                }
                await host.sleep(.seconds(1), nil)
            }
            return .changed
        } catch {
            return .failed(error)
        }
    }

    private func note(_ authRevision: UInt64?, after read: ClusterRead?) {
        guard let authRevision else { return }
        writer.note(authRevision: authRevision, after: read?.moment)
        if writer.users.isCopyDue { usersChanged.ring() }
    }

    /// Copies the users and roles after each change. If that keeps failing, requests a full backup
    /// instead.
    private func saveUsers() async -> End {
        var failures = 0
        while !Task.isCancelled {
            guard writer.users.isCopyDue else {
                await host.sleep(.seconds(1), usersChanged)
                continue
            }
            let start = host.clocks.monotonicNow()
            do throws(OperatorError) {
                try await copyUsers()
                failures = 0
                uploadDue.ring()
            } catch {
                failures += 1
                guard failures >= 3, !Task.isCancelled else {
                    await host.sleep(.seconds(1), nil)
                    continue
                }
                do throws(OperatorError) {
                    try writer.ask(forFull: "the changed users cannot be copied: \(error)")
                } catch {
                    return .failed(error)
                }
                writer.users.leaveToBackup()
                failures = 0
            }
            // Spend at most a fifth of the time copying, because a member may send its whole
            // database.
            let next = start + (host.clocks.monotonicNow() - start) * 5
            while !Task.isCancelled, !isEnding, host.clocks.monotonicNow() < next {
                await host.sleep(min(next - host.clocks.monotonicNow(), .seconds(1)), nil)
            }
        }
        return .changed
    }

    private var isEnding: Bool {
        cluster.backups.wantsLastFlush || (try? cluster.record())?.plannedStop?.stage == .flushing
    }

    /// Segments that are not uploaded in time stay queued.
    private func waitForUploads() async {
        for _ in 0..<60 where writer.isUploading && !Task.isCancelled {
            await host.sleep(DeltaSession.batchPause, nil)
        }
    }

    /// A segment ends at a read whose revision has arrived, so changes that are still gathering
    /// would delay it until the next flush. So would TTLs that are about to arrive.
    private func waitForWatch(toReach revision: Int64) async {
        for _ in 0..<3 {
            if await collector.received >= revision, await !collector.hasUnknownLeases { return }
            await host.sleep(DeltaSession.batchPause, nil)
        }
    }

    /// Evidence that the cluster was reverted, so that its new changes do not continue the saved
    /// history; nil if there is none.
    private func revert(at revision: Int64) -> String? {
        if revision >= start - 1 { return writer.revert }
        return "it is at revision \(revision), but \(start - 1) is already backed up"
    }

    private func hasCurrentSettings() throws(OperatorError) -> Bool {
        try cluster.record()?.accepted.spec.backup == record.accepted.spec.backup
    }

    /// Whether the cluster, and its backup and pause settings, are unchanged and it still serves.
    private func isWanted(by now: ClusterRecord) -> Bool {
        now.uid == record.uid && now.incarnation == record.incarnation
            && !now.isPastLastFlush
            && now.accepted.spec.backup == record.accepted.spec.backup
            && now.accepted.spec.paused == record.accepted.spec.paused
    }

    /// Makes a linearizable read; nil if the member does not respond.
    ///
    /// - Parameter term: The term in the previous response. This response's term may have started
    ///   after the read, so it is only valid for the next one.
    private func read(since term: inout UInt64) async -> ClusterRead? {
        var moment = Moment()
        moment.begun = host.clocks.wallNow().milliseconds
        guard let header = try? await client.readHeader() else { return nil }
        moment.ended = host.clocks.wallNow().milliseconds
        moment.revision = header.revision
        defer { term = header.raftTerm }
        return ClusterRead(moment: moment, term: term)
    }

    /// Asks for the TTLs of new leases. A flush saves the changes before the first unknown one.
    private func askForTTLs() async -> End {
        while !Task.isCancelled {
            var leases = await collector.unknownLeases[...]
            let isIdle = leases.isEmpty
            let hasFailed = await withTaskGroup(of: Bool.self) { group in
                var (running, hasFailed) = (0, false)
                while !hasFailed, let lease = leases.popFirst() {
                    group.addTask { await ask(about: lease) }
                    running += 1
                    if running >= DeltaSession.maxTTLRequests {
                        hasFailed = await group.next() != true
                    }
                }
                for await isAnswered in group where !isAnswered { hasFailed = true }
                return hasFailed
            }
            if hasFailed { await host.sleep(.seconds(1), nil) }
            if isIdle { await host.sleep(.seconds(1), leasesArrived) }
        }
        return .changed
    }

    /// At 20 ms each, that is 5,000 a second.
    private static let maxTTLRequests = 100

    /// Records a lease's TTL. Returns false if the member does not respond.
    private func ask(about lease: Int64) async -> Bool {
        guard let answer = try? await client.timeToLive(of: lease) else { return false }
        var term = LeaseTerm()
        term.id = lease
        term.ttl = answer.ttl > 0 ? answer.grantedTtl : Self.endedLeaseTTL
        await collector.add(term)
        return true
    }

    /// Ends early after a new full backup, which shows that the store works again. Until the next
    /// upload, the status has the old failure and its advice.
    private func waitForStore(atMost pause: Duration) async {
        let newest = cluster.backups.memory().backups.last?.name
        for _ in 0..<pause.components.seconds where !Task.isCancelled {
            await host.sleep(.seconds(1), nil)
            if cluster.backups.memory().backups.last?.name != newest { return }
        }
    }

    /// Uploads the queued segments.
    private func send() async -> End {
        var pause = Duration.seconds(1)
        while !Task.isCancelled {
            switch writer.send() {
            case .done:
                // A newer operator may have the credentials that the failing store needs.
                if writer.hasFailingStore, isSuperseded() { return .changed }
                pause = .seconds(1)
                await host.sleep(pause, uploadDue)
            case .waits:
                // The next operator may have what this one lacks, such as new credentials. Changes
                // can be compacted while a new job starts, so hand over only after repeated
                // failures.
                if pause >= .seconds(15), isSuperseded() { return .changed }
                pause = min(pause * 2, .seconds(15))
                await waitForStore(atMost: pause)
            case .superseded:
                // A user has made this operator take the store over again.
                if cluster.backups.memory().fence != writer.fence { return .changed }
                let what = "another operator has taken over the backups of \(cluster.name)"
                return .failed(OperatorError(.refused, what))
            }
            if writer.isQueueFull { return .queueFull }
        }
        return .changed
    }
}
