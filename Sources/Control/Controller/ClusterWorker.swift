package import ClusterAPI
package import ClusterModel
import Logging
import Synchronization

/// Reconciles one cluster until it is discarded.
///
/// Every reconcile starts from observed state, so nothing has to be resumed after a crash. Each
/// cluster has its own worker, and one that hangs delays no other.
package actor ClusterWorker {
    /// Starts work without waiting for it.
    package typealias Background = @Sendable (@escaping @Sendable () async -> Void) -> Void

    package nonisolated let name: ClusterName
    /// The cluster was discarded or never created, or the worker was canceled.
    package internal(set) var isFinished = false
    /// Why the last `down` or deletion may have left writes unsaved.
    package private(set) var stopWarning: String?

    let specs: any SpecProvider
    let records: any Records
    let executor: Executor
    let backupWork: (any BackupWork)?
    let fleet: Fleet
    let background: Background
    let clocks: Clocks
    let logger: Logger
    let observer: ClusterObserver
    let reporter: Reporter
    let backupScheduler: BackupScheduler
    let statusWriter: StatusWriter
    let watchdog: Watchdog
    private let planner: @Sendable (Observation) -> Plan
    private let wakeSignal = WakeSignal()
    /// Opened when the next reconcile has finished.
    private let waiters = Mutex<[Latch]>([])

    var record: RecordState = .absent
    /// The record as last written to the members' copies, and why that failed for one of them.
    var copies: (record: ClusterRecord, error: OperatorError?)?
    /// About the declaration, with the cluster's own defaults.
    var specWarnings: [SpecProblem] = []
    /// Why the cluster cannot take a spec that is valid in itself.
    var refusal: String?
    var commands = CommandQueue()
    var backgroundStep: BackgroundStep?
    var authObserver = AuthObserver()
    /// Nil if the runtime manages no users.
    var userState: UserState?
    /// The first members of a rebuilt cluster, until each is started. Their records say `launched`
    /// from the beginning, because they must never start with an empty data directory.
    var unstartedSeeds: Set<String> = []
    /// Set by `stopForExit`, and opened once the stop has ended or cannot go on.
    private var exitStop: Latch?
    private var consecutiveFailures = 0
    private var lastAuth: AuthObservation?
    private var clientSurvey: ClientCertificateReports?

    /// - Parameters:
    ///   - executor: The worker observes and reports through the executor's ports.
    ///   - backups: Nil if the runtime supports no backups.
    ///   - backupWork: If nil, no backup job runs.
    ///   - planner: The simulator injects bugs here.
    package init(
        specs: any SpecProvider,
        executor: Executor,
        backups: (any BackupReader)?,
        backupWork: (any BackupWork)?,
        users: UserPorts? = nil,
        fleet: Fleet,
        planner: @escaping @Sendable (Observation) -> Plan,
        progress: AsyncStream<Progress>.Continuation,
        background: @escaping Background
    ) {
        var executor = executor
        executor.userStore = users?.store
        let records = executor.records
        let watchdog = Watchdog(clocks: executor.clocks)
        let statusWriter = StatusWriter(records: records, progress: progress)
        name = records.name
        clocks = executor.clocks
        logger = executor.logger
        self.specs = specs
        self.records = records
        self.executor = executor
        self.backupWork = backupWork
        self.fleet = fleet
        self.planner = planner
        self.background = background
        self.watchdog = watchdog
        self.statusWriter = statusWriter
        userState = users.map { UserState(ports: $0, reconciler: UserReconciler($0, executor)) }
        backupScheduler = BackupScheduler(cluster: records.name, backups: backups, fleet: fleet)
        observer = ClusterObserver(executor, backups: backups, fleet: fleet, watchdog: watchdog)
        reporter = Reporter(executor, statusWriter: statusWriter, progress: progress)
    }

    /// Reconciles until the cluster is discarded or the task is canceled.
    package func run() async {
        while !Task.isCancelled, !isFinished {
            // A task keeps the memory of its deepest call until it ends, here almost 1 MiB.
            let delay = await withTaskGroup { group in
                group.addTask { await self.reconcile() }
                return await group.next() ?? .zero
            }
            if isFinished { break }
            await wakeSignal.wait(atMost: delay)
        }
        isFinished = true
        exitStop?.open()
        commands.failAll(OperatorError(.control, "the operator is stopping"))
        fleet.forget(name)
        await executor.members.close()
    }

    /// Reconciles once, and returns the delay until the next reconcile. Calls must not overlap.
    package func reconcile() async -> Duration {
        watchdog.arm()
        defer { watchdog.disarm() }
        let waiting = waiters.withLock { exchange(&$0, with: []) }
        let delay = await runStages()
        for waiter in waiting { waiter.open() }
        guard let began = watchdog.stuckSince, !isFinished else { return delay }
        let seconds = (clocks.monotonicNow() - began.monotonic).components.seconds
        let message = "reconcile took \(seconds)s; the operator's storage may be hung"
        await reporter.emit(.warning, .operatorStuck, message)
        // The observation is stale by now.
        return .zero
    }

    private func runStages() async -> Duration {
        await statusWriter.loadOnce()
        // A command that arrives later may follow an edit that this spec lacks.
        let commandCount = commands.unsavedCount
        guard let spec = await specs.current(at: clocks.monotonicNow()) else { return .seconds(10) }
        (reporter.firstError, reporter.isQueued) = (nil, false)
        await collectBackgroundStep()
        await journalUserChanges()

        // Accept the spec and users' commands into the record.
        let (cluster, acceptError) = await accept(spec, commandCount: commandCount)
        await specs.report(refusal: refusal)
        if isFinished { return .zero }
        await maintainVolumes()
        let defaults = record.known?.defaults

        // Observe, plan, and persist the facts that the plan assumes.
        var observed = await observe(cluster, spec, mayReuseProbes: true)
        var plan = await planAndPersistFacts(&observed.seen)
        let onlyRestarts = !plan.steps.isEmpty && plan.steps.allSatisfy(\.isRestart)
        if observed.reusedProbes, !onlyRestarts {
            // Only the restart of an exited member may rest on the previous probes.
            let exits = observed.exits
            observed = await observe(cluster, spec, mayReuseProbes: false)
            observed.exits = exits + observed.exits
            plan = await planAndPersistFacts(&observed.seen)
        }
        // With defaults from a backup, the spec is resolved again before any member starts.
        if Task.isCancelled || record.known?.defaults != defaults { return .zero }
        await reporter.reportFindings(observed, plan)

        // Execute.
        if let awaited = await execute(plan, observed.seen, cluster, source: spec.source) {
            plan.waitingFor = awaited
            plan.recheckAfter = .seconds(1)
        }

        // Report.
        if let error = reporter.firstError { await reporter.reportFailure(error) }
        let failure = (acceptError ?? reporter.firstError)?.description
        consecutiveFailures = failure == nil ? 0 : consecutiveFailures + 1
        if !isFinished {
            await reportStatus(&observed.seen, plan, spec, failure: failure)
            await runBackupJobs(plan, observed.seen)
            await manageUsers(observed.seen)
            // Steps may have stopped a member, and the next ones must not wait for client reports.
            if plan.steps.isEmpty {
                clientSurvey = await executor.members.queryClientCertificates(
                    observed.seen,
                    last: clientSurvey
                )
            }
        }
        stopWarning = plan.notes.first { $0.reason == .lastWritesUnsaved }?.message
        commands.respond(
            plan,
            record,
            isDiscarded: isFinished,
            failure: failure,
            copyError: copies?.error
        )
        let isIdle = plan.steps.isEmpty && plan.phase != .stopping
        if observed.seen.isOperatorExiting,
            isIdle || plan.blockedBy != nil || consecutiveFailures >= 3
        {
            exitStop?.open()
        }
        let delay = nextDelay(plan, observed.seen)
        return min(delay, usersDueIn ?? delay)
    }

    private func observe(
        _ cluster: EtcdCluster,
        _ spec: DeclaredSpec,
        mayReuseProbes: Bool
    ) async -> ClusterObserver.Report {
        let now = Instant(monotonic: clocks.monotonicNow(), wall: clocks.wallNow())
        var seen = Observation(name: cluster.name, spec: cluster.spec, now: now)
        seen.generation = cluster.metadata.generation
        seen.record = record
        seen.isOperatorExiting = exitStop != nil
        seen.missing = spec.missing
        seen.rejected = spec.rejection ?? refusal
        seen.outOfReach = spec.readError
        // A new work PVC may not know of a request that was fulfilled, and would repeat it.
        seen.backupRequests = spec.backupRequests.filter { $0.status?.phase != .taken }
            .map(\.metadata.name)
        seen.users = spec.users
        seen.users.claimed = userState?.claimed ?? []
        seen.users.consentedCopies = userState?.copies.consented ?? []
        seen.users.emptiedCopies = userState?.copies.emptied ?? []
        seen.serviceAbsence = executor.storage.serviceAbsence
        seen.upkeepNotes = executor.storage.upkeepNotes
        seen.successorRefusal = executor.storage.successorRefusal
        seen.successorSuitsNoNode = executor.storage.successorSuitsNoNode
        seen.strandedMembers = executor.storage.strandedMembers
        seen.undersizedMembers = executor.storage.undersizedMembers
        seen.replacement = commands.replacement
        if let request = spec.replacementRequest {
            // A request that was refused must not be granted later, when the user has moved on.
            let last = statusWriter.last?.replacement
            seen.replacement = last?.request == request ? last : ReplacementStatus(request: request)
        }
        seen.runningStep = backgroundStep?.step

        // First, because the probes need the operator's certificate.
        if case .read(let known) = record {
            seen.stopStageAge = backupScheduler.stageAge(of: known.plannedStop, at: now.monotonic)
            seen.certificates = await executor.certificates?.reconcile(
                known,
                clients: clientSurvey,
                at: now.wall
            )
        }
        if let jump = observer.history.clockJump(at: now) { await reporter.reportClockJump(jump) }
        var report = await observer.observe(
            seen,
            lastStatus: statusWriter.last,
            mayReuseProbes: mayReuseProbes
        )
        await executor.observeRebuild(&report.seen)
        // The restart of an exited member must not wait for members that are electing a leader.
        report.seen.auth = report.reusedProbes ? lastAuth : await observeAuth(report.seen)
        lastAuth = report.seen.auth
        return report
    }

    private func planAndPersistFacts(_ seen: inout Observation) async -> Plan {
        var plan = planner(seen)
        // A marked volume's state says how to remove the mark, and the plan's messages quote it.
        if await markDamage(plan.facts, &seen) { plan = planner(seen) }
        do throws(OperatorError) {
            try await persist(plan.facts)
            seen.record = record
            return plan
        } catch {
            // The plan assumes facts that a crash would lose, so it must not run.
            seen.record = .unusable(error.description)
            var refusal = planner(seen)
            // A backup does not depend on them, and matters most when the disk is failing.
            refusal.jobs = plan.jobs
            return refusal
        }
    }

    private func reportStatus(
        _ seen: inout Observation,
        _ plan: Plan,
        _ spec: DeclaredSpec,
        failure: String?
    ) async {
        // Show the steps' changes at once, unless the record's members are not the observed ones.
        if case .read(let known) = record, seen.endpoints.isEmpty,
            known.members.count == seen.members.count || seen.members.isEmpty
        {
            seen.record = record
        }
        seen.specWarnings = specWarnings.map(spec.describe) + userWarnings
        await reporter.updateStatus(seen, plan, failure: failure)
        await reporter.updateBackupRequests(spec.backupRequests, seen)
        await reporter.updateKeptRequests(of: spec, seen)
    }

    private func nextDelay(_ plan: Plan, _ seen: Observation) -> Duration {
        if isFinished { return .zero }
        if consecutiveFailures > 0 {
            return min(.seconds(30), .milliseconds(250) * (1 << min(consecutiveFailures, 7)))
        }
        // A restore waits for its fetch, and on Kubernetes only a reconcile sees that end.
        if seen.fetching != nil || plan.jobs.contains(where: { $0.kind == .fetching }) {
            return min(plan.recheckAfter, .seconds(1))
        }
        // Keep the progress of a running job current in the status.
        let job = seen.backups?.underWay ?? seen.backups?.drilling
        return job == nil ? plan.recheckAfter : min(plan.recheckAfter, .seconds(2))
    }

    // MARK: - Requests from outside a reconcile

    /// Requests a reconcile. Requests that arrive during one are coalesced.
    package nonisolated func trigger() {
        wakeSignal.ring()
    }

    package nonisolated var isTriggered: Bool { wakeSignal.isRung }

    /// Triggers a reconcile and waits a few seconds for it to finish.
    package nonisolated func refresh() async {
        let finished = Latch()
        waiters.withLock { $0.append(finished) }
        trigger()
        _ = await finished.wait(atMost: .seconds(3))
    }

    /// Returns when the command is complete: for `down` and `delete`, once all members have exited.
    package func perform(_ command: ClusterCommand) async throws(OperatorError) {
        if isFinished { throw OperatorError(.notFound, "cluster \(name) no longer exists") }
        let result = await withCheckedContinuation { continuation in
            commands.add(command, continuation)
            trigger()
        }
        try result.get()
    }

    /// Stops the members as `down` does, for as long as this worker runs. Returns early if the stop
    /// is blocked or keeps failing.
    package func stopForExit() async {
        if isFinished { return }
        let ended = exitStop ?? Latch()
        exitStop = ended
        trigger()
        await ended.wait()
    }

    package var pendingCommands: Int { commands.count }

    /// The latest status, if it could not be saved.
    package nonisolated var unsavedStatus: UnsavedStatus? { statusWriter.unsaved }

    package nonisolated var isStuck: Bool { watchdog.stuckSince != nil }

    /// Reports in the status that the reconcile is stuck, which the reconcile itself cannot do.
    package nonisolated func reportIfStuck() async {
        guard let began = watchdog.stuckSince else { return }
        let metadata: Logger.Metadata = ["cluster": "\(name)"]
        let outcome = await statusWriter.markStuck(since: began.wall, at: clocks.wallNow())
        if outcome.isNew { logger.warning("reconcile is stuck", metadata: metadata) }
        if let error = outcome.failure {
            logger.error("cannot write the status: \(error)", metadata: metadata)
        }
    }
}
