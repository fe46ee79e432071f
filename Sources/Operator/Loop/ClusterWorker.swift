package import ClusterAPI
package import Logging
package import Planning
import Synchronization

/// Observes, plans and acts for one cluster, again and again, until it is discarded.
///
/// Every pass starts from what is: nothing is resumed. Clusters have workers of their own, so one
/// that hangs delays no other; reasons to look again ring a bell, and many rings are one look.
package actor ClusterWorker {
    package nonisolated let name: ClusterName
    nonisolated let bell = Bell()

    private let directory: ClusterDirectory
    let executor: Executor
    private let admission: Admission
    private let planner: @Sendable (Observation) -> Plan
    private let catalog: @Sendable () -> SpecCatalog
    private let clocks: Clocks
    private let logger: Logger
    var observer: ClusterObserver
    var reporter: Reporter
    private let statuses: StatusWriter
    /// When the pass under way began; nil between two, and for what may take any time.
    let passBegan = Mutex<Instant?>(nil)
    var record: RecordState = .absent
    private var orders = OrderBook()
    /// What the members' copies of the record were last told.
    private var told: ClusterRecord?
    /// Why the present text of the spec is not accepted, though it is right in itself; nil when it
    /// is.
    private var refusal: String?
    /// `refusal`, for readers that must not wait for a reconcile.
    private let lastRejection = Mutex<SpecRejection?>(nil)
    /// Opened when the next reconcile has finished.
    private let awaitingPass = Mutex<[Latch]>([])
    /// The first member of a rebuilt cluster, until it is started. Its record says `launched`
    /// from the beginning, because it must never start with an empty data directory.
    var unstartedSeed: String?
    /// Why some member's copy does not agree with the record; nil when all do.
    private var untold: OperatorError?
    private var failures = 0
    /// The cluster was discarded, or never came to be: there is nothing left to do.
    package internal(set) var hasEnded = false
    let aside: Aside
    /// Nil where nobody does it.
    private let backupWork: (any BackupWork)?
    private var errands: Errands
    var authenticationCheck = AuthenticationCheck()
    /// A step that takes long is carried out beside the passes, so that what ends meanwhile is
    /// started again and orders are obeyed.
    var underWay: (step: Step, reason: String, change: StepChange)?
    /// What came of it.
    var result: Result<Executor.Outcome, OperatorError>?

    /// Has something done while the caller goes on.
    package typealias Aside = @Sendable (@escaping @Sendable () async -> Void) -> Void

    /// - Parameters:
    ///   - planner: What decides; the simulator plants mistakes here.
    ///   - aside: Where what takes long is done.
    package init(
        directory: ClusterDirectory,
        observer: ClusterObserver,
        executor: Executor,
        planner: @escaping @Sendable (Observation) -> Plan = Planning.plan,
        catalog: @escaping @Sendable () -> SpecCatalog,
        progress: AsyncStream<Progress>.Continuation,
        clocks: Clocks = .machine,
        aside: @escaping Aside = { body in _ = Task { await OwnThread.run(body) } },
        backupWork: (any BackupWork)? = nil,
        logger: Logger
    ) {
        name = directory.name
        self.aside = aside
        self.backupWork = backupWork
        self.directory = directory
        self.observer = observer
        errands = Errands(directory: directory, fleet: observer.fleet)
        self.executor = executor
        admission = Admission(programs: executor.programs, members: executor.members)
        self.planner = planner
        self.catalog = catalog
        self.clocks = clocks
        self.logger = logger
        statuses = StatusWriter(directory: directory, progress: progress)
        reporter = Reporter(
            directory: directory,
            progress: progress,
            writer: statuses,
            clocks: clocks,
            logger: logger
        )
    }

    /// Works until the cluster is discarded or the task is cancelled.
    func run() async {
        while !Task.isCancelled, !hasEnded {
            let wait = await pass()
            if hasEnded { break }
            await bell.wait(atMost: wait)
        }
        hasEnded = true
        orders.fail(OperatorError(.control, "the operator is stopping"))
        await observer.close()
    }

    /// Gives a command and waits until it is carried out: `down` and `delete` when the last
    /// process has ended.
    package func perform(_ command: ClusterCommand) async throws(OperatorError) {
        guard !hasEnded else { throw OperatorError(.notFound, "cluster \(name) no longer exists") }
        let result = await withCheckedContinuation { continuation in
            orders.add(command, continuation)
            bell.ring()
        }
        try result.get()
    }

    /// Orders that are not answered yet.
    package var waiting: Int { orders.count }

    /// The latest status, if it could not be saved.
    package nonisolated var unsavedStatus: UnsavedStatus? { statuses.unsaved }

    /// Why a spec that is valid in itself cannot be applied to this cluster.
    package nonisolated var rejection: SpecRejection? { lastRejection.withLock { $0 } }

    /// Triggers a reconcile and waits a few seconds for it to finish.
    nonisolated func refresh() async {
        let finished = Latch()
        awaitingPass.withLock { $0.append(finished) }
        bell.ring()
        _ = await finished.wait(atMost: .seconds(3))
    }

    /// One look and what follows from it. Returns when to look again.
    package func pass() async -> Duration {
        let began = Instant(monotonic: clocks.monotonicNow(), wall: clocks.wallNow())
        passBegan.withLock { $0 = began }
        defer { passBegan.withLock { $0 = nil } }
        let waiters = awaitingPass.withLock { latches -> [Latch] in
            let taken = latches
            latches = []
            return taken
        }
        let wait = await look()
        for waiter in waiters { waiter.open() }
        guard stuckSince != nil, !hasEnded else { return wait }
        let time = clocks.monotonicNow() - began.monotonic
        reporter.tell(
            .warning,
            "OperatorStuck",
            "reconcile took \(time.components.seconds)s; check `dmesg` for a hung disk"
        )
        // What it saw is as old as that.
        return .zero
    }

    /// What asks members and programs waits for none of them as long.
    private static let longestPass = Duration.seconds(60)

    /// When the pass began that does not come back; nil where all is well.
    nonisolated var stuckSince: Timestamp? {
        guard let began = passBegan.withLock({ $0 }) else { return nil }
        let time = clocks.monotonicNow() - began.monotonic
        return time > ClusterWorker.longestPass ? began.wall : nil
    }

    /// Says in the status that the worker is stuck, which it cannot do itself.
    package nonisolated func tellIfStuck() {
        guard let began = stuckSince else { return }
        let metadata: Logger.Metadata = ["cluster": "\(name)"]
        let outcome = statuses.amend { $0.markStuck(since: began, at: clocks.wallNow()) }
        if outcome.isNew { logger.warning("reconcile is stuck", metadata: metadata) }
        if let error = outcome.failure {
            logger.error("cannot write the status: \(error)", metadata: metadata)
        }
    }

    private func look() async -> Duration {
        let specs = catalog()
        guard let declared = specs.clusters.first(where: { $0.cluster.name == name }) else {
            return .seconds(10)
        }
        let missing = specs.missing(name, at: clocks.monotonicNow())
        reporter.begin()
        settle()
        let doubt = specs.rejection(name) ?? specs.outOfReach(name)
        let (cluster, mishap) = await prepare(declared, missing, doubt)
        let refused = refusal.map { specs.refusal(of: declared, because: $0) }
        lastRejection.withLock { $0 = refused }
        if hasEnded { return .zero }
        // A step that changed the record may not have reached them all.
        if case .read(let known) = record, untold != nil || known != told {
            renewCopies(known)
        }
        var failure = mishap?.description
        var (seen, plan, exits) = await decide(cluster, missing, specs)
        if Task.isCancelled { return .zero }
        reporter.tellQuotaAlarm(seen)
        reporter.tell(plan, exits)
        let notYet = await execute(plan, seen, cluster, declared.file)
        if let notYet {
            plan.waitingFor = notYet
            plan.recheckAfter = .seconds(1)
        }
        if let trouble = reporter.trouble {
            failure = failure ?? trouble.description
            reporter.tellFailure(trouble)
        }
        failures = failure == nil ? 0 : failures + 1
        defer { orders.answer(plan, record, hasEnded: hasEnded, failure: failure, untold: untold) }
        if hasEnded { return .zero }
        // What the steps have changed shows at once; of a record that has just been found nobody
        // was looked at.
        if case .read(let known) = record,
            known.members.count == seen.members.count || seen.members.isEmpty
        {
            seen.record = record
        }
        seen.specWarnings = declared.declaration.warnings.map { $0.described(in: declared.file) }
        if plan.steps.isEmpty { seen.isAuthenticationIgnored = await isAuthenticationIgnored(seen) }
        reporter.update(seen, plan, failure)
        reporter.update(specs.backups(of: name), seen)
        runErrands(seen)
        dropLeftOvers(seen)
        let errand = seen.fetching ?? seen.backups?.underWay ?? seen.backups?.drilling
        if errand != nil {
            // Somebody may be looking how far it is.
            plan.recheckAfter = min(plan.recheckAfter, .seconds(2))
        }
        if failure != nil {
            plan.recheckAfter = min(.seconds(30), .milliseconds(250) * (1 << min(failures, 7)))
        }
        trimLogs()
        return plan.recheckAfter
    }

    /// Looks and plans. What has ended is started again on what the others said a moment before;
    /// everything else waits for what they say now.
    private func decide(
        _ cluster: EtcdCluster,
        _ missing: SpecMissing?,
        _ specs: SpecCatalog
    ) async -> (Observation, Plan, [ClusterObserver.Exit]) {
        var exits: [ClusterObserver.Exit] = []
        var mayRecall = true
        while true {
            // Nobody but a pass touches the observer, and passes do not overlap.
            var looking = observer
            let sight = await looking.observe(
                cluster,
                missing: missing,
                record: record,
                mayRecall: mayRecall
            )
            observer = looking
            exits += sight.exits
            if let step = sight.clockStep { reporter.tellClock(step) }
            var seen = sight.observation
            seen.rejected = specs.rejection(name) ?? refusal
            seen.outOfReach = specs.outOfReach(name)
            seen.underWay = underWay?.step
            seen.backupRequests = specs.backups(of: name).map(\.metadata.name)
            do throws(OperatorError) {
                try keepFindings(&seen)
            } catch {
                // What cannot be written down must not be acted upon.
                seen.record = .unusable(error.description)
            }
            if restoreWithSnapshot(seen) != nil {
                seen.fetching = directory.restorePlace.underWay()
            }
            let plan = planner(seen)
            let onlyStarts = !plan.steps.isEmpty && plan.steps.allSatisfy(\.isRestart)
            if !sight.isRecalled || onlyStarts { return (seen, plan, exits) }
            mayRecall = false
        }
    }

    /// Reads the record, takes a changed spec and the commands into it. Returns the cluster as it
    /// is on disk, which is what is acted upon, and why a changed spec could not be written there.
    private func prepare(
        _ declared: SpecCatalog.Declared,
        _ missing: SpecMissing?,
        _ doubt: String?
    ) async -> (EtcdCluster, OperatorError?) {
        var cluster = declared.cluster
        cluster.metadata.generation = 1
        do throws(OperatorError) {
            switch record {
            case .absent, .unusable:
                record = try directory.completeRecord().map(RecordState.read) ?? .absent
                guard case .read(let known) = record else { break }
                executor.reserve(known)
                reporter.takeOver()
                // Whoever wrote it may have ended before the copies were told.
                renewCopies(known)
            case .read: break
            }
            guard case .read = record else {
                refuseOrders()
                try keep(cluster, missing)
                return (cluster, nil)
            }
        } catch {
            record = .unusable(error.description)
            refuseOrders()
            return (cluster, nil)
        }
        var mishap: OperatorError?
        refusal = nil
        if missing == nil {
            do throws(OperatorError) {
                try await accept(declared)
            } catch {
                mishap = error
                reporter.tellFailure(error)
            }
        }
        orders.latch { command throws(OperatorError) in
            try latch(command, missing, doubt)
        }
        guard case .read(let known) = record else {
            fatalError("the cluster record of \(name) is missing")
        }
        return (known.accepted, mishap)
    }

    /// On disk first, in memory then.
    private func save(_ changed: ClusterRecord) throws(OperatorError) {
        try directory.save(changed)
        record = .read(changed)
    }

    /// What was seen and must be known for ever.
    private func keepFindings(_ seen: inout Observation) throws(OperatorError) {
        guard case .read(var known) = record, known.phase != .planned else { return }
        try executor.keepLogs(seen.members, &known)
        try executor.keepRemovals(seen, &known)
        try executor.keepStrangers(seen, &known)
        try executor.keepEndOfRestore(seen, &known)
        record = .read(known)
        seen.record = record
    }

    /// A cluster that was never created exists only as its declaration: `get` shows it, with the
    /// reason why it does not come up, for as long as a file declares it.
    private func keep(_ cluster: EtcdCluster, _ missing: SpecMissing?) throws(OperatorError) {
        guard missing != nil else { return try directory.keep(declaration: cluster) }
        if try directory.forgetDeclaration() { hasEnded = true }
    }

    /// A changed spec is a new generation, on disk before anything follows from it.
    private func accept(_ declared: SpecCatalog.Declared) async throws(OperatorError) {
        guard case .read(var changed) = record else { return }
        var wanted = changed.accepted
        do throws(SpecProblem) {
            let declaration = try declared.declaration.cluster(for: changed)
            if declaration.spec != wanted.spec, changed.phase != .planned {
                // What cannot be read only tells less.
                let status = try? directory.status()
                let problems = await admission.problems(of: declaration.spec, in: changed, status)
                if let first = problems.first { throw first }
            }
            wanted = declaration
        } catch {
            refusal = error.described(in: declared.file)
        }
        let isNew = wanted != changed.accepted
        guard isNew || declared.file != changed.source || declared.folder != changed.sourceFolder
        else { return }
        // As in Kubernetes, labels and annotations are no part of what is rolled out.
        let isNewSpec = wanted.spec != changed.accepted.spec
        if isNewSpec { wanted.metadata.generation += 1 }
        changed.accepted = wanted
        changed.source = declared.file
        changed.sourceFolder = declared.folder
        try save(changed)
        guard isNewSpec else { return }
        let message = "accepted generation \(wanted.metadata.generation) from \(declared.file)"
        reporter.tell(.normal, "SpecAccepted", message)
    }

    private func latch(
        _ command: ClusterCommand,
        _ missing: SpecMissing?,
        _ doubt: String?
    ) throws(OperatorError) {
        guard case .read(var changed) = record else { return }
        if command == .delete, missing == nil, let doubt {
            throw OperatorError(
                .refused,
                "cannot determine whether \(changed.source) still declares \(name): \(doubt)",
                remedy: "fix the spec file first"
            )
        }
        if command == .delete, missing == nil {
            throw OperatorError(
                .refused,
                "\(changed.source) still declares \(name), so it would be recreated empty",
                remedy: "remove the cluster from that file first"
            )
        }
        let before = changed.desired
        try changed.order(command)
        if changed.desired != before { try save(changed) }
        // Also of an order that was given before: the copies may have missed it then.
        renewCopies(changed)
        guard changed.desired != before else { return }
        // It is done once it is saved; a line that is lost must not look like a refusal.
        let reason = "`\(command.rawValue)` was requested"
        reporter.journal(
            .latch(changed.desired),
            reason,
            StepChange(before: before.rawValue, after: changed.desired.rawValue),
            result: "done"
        )
        reporter.tell(.normal, "Ordered", reason)
    }

    /// Has every copy say what the record does, which matters if the record gets lost.
    private func renewCopies(_ record: ClusterRecord) {
        told = record
        let problem = directory.renewCopies(record).first
        if let problem, problem != untold {
            logger.warning(
                "cannot update a member's copy of the cluster record",
                metadata: ["error": "\(problem)"]
            )
        }
        untold = problem
    }

    private func dropLeftOvers(_ seen: Observation) {
        guard hasLeftOverSnapshot(seen) else { return }
        do throws(OperatorError) {
            try directory.dropPreparedRestore()
        } catch {
            logger.warning(
                "cannot remove a leftover restore snapshot",
                metadata: ["error": "\(error)"]
            )
        }
    }

    /// Has done what there is to do about backups, each errand beside everything else.
    private func runErrands(_ seen: Observation) {
        guard let backupWork else { return }
        if errands.endsFetching(seen) { backupWork.endFetching() }
        for errand in errands.begin(seen, at: clocks.monotonicNow()) {
            if case .take(let order) = errand {
                reporter.tell(.normal, "BackupBegun", "starting a backup: \(order.reason)")
            }
            aside {
                do throws(OperatorError) {
                    try await backupWork.run(errand)
                    await self.end(errand, nil)
                } catch {
                    await self.end(errand, error)
                }
            }
        }
    }

    private func end(_ errand: BackupErrand, _ error: OperatorError?) {
        let end = errands.end(errand, error, at: clocks.monotonicNow())
        if let event = end.event { reporter.tell(event.kind, event.reason, event.message) }
        if let warning = end.warning { reporter.tell(.warning, warning.reason, warning.message) }
        if end.isNews { bell.ring() }
    }

    private func refuseOrders() {
        let why =
            if case .unusable(let reason) = record { reason } else {
                "cluster \(name) was never started"
            }
        orders.refuse(OperatorError(.refused, why))
    }

    private func trimLogs() {
        guard case .read(let known) = record else { return }
        for member in known.members {
            let path = directory.member(member.name).log
            do throws(OperatorError) {
                try MemberLog(path: path, disk: directory.disk).trim()
            } catch {
                logger.warning("cannot rotate a member log", metadata: ["error": "\(error)"])
            }
        }
    }
}
