import ClusterAPI
import ClusterModel

/// A slow step. Reconciles continue while it runs, so that exited members are restarted and
/// commands are served.
struct BackgroundStep {
    let step: Step
    let reason: String
    let change: StepChange
    /// Nil while the step runs.
    var result: Result<Executor.Outcome, OperatorError>?
}

extension ClusterWorker {
    /// Runs the steps in order, until one fails or has to wait. Starts are independent: one that
    /// fails must not keep another member down.
    ///
    /// - Returns: What a step is waiting for.
    func execute(
        _ plan: Plan,
        _ seen: Observation,
        _ cluster: EtcdCluster,
        source: String
    ) async -> String? {
        var awaited: String?
        for step in plan.steps {
            let reason = plan.reason(for: step)
            if !step.isRestart { observer.history.invalidateProbes() }
            if let others = fleet.acquirePermit(for: step, of: name) {
                reporter.isQueued = true
                return others
            }
            let admission = await admitDisruption(by: step, seen)
            guard admission.isAdmitted else {
                fleet.releasePermit(for: step, of: name)
                return admission.awaited
            }
            if knownRecord != nil, step.isMutation { await reporter.beginStep(step, reason) }
            if step.runsInBackground {
                startInBackground(step, reason, seen, cluster, source: source)
                return step.end
            }
            let outcome = await runStep(step, reason, seen, cluster, source: source)
            await reporter.endStep(step)
            if isFinished { return nil }
            if case .notYet(let cause)? = outcome {
                let retry = "a retry (\(cause))"
                guard case .start = step else { return retry }
                awaited = awaited ?? retry
            } else if outcome == nil {
                guard case .start = step else { return awaited }
            }
        }
        return awaited
    }

    /// Asks the runtime, whose evictions and routing of clients the planner cannot see.
    private func admitDisruption(
        by step: Step,
        _ seen: Observation
    ) async -> (isAdmitted: Bool, awaited: String?) {
        guard let disruption = step.disruption(in: seen) else { return (true, nil) }
        do throws(OperatorError) {
            var awaited = try await executor.runtime.admitDisruption(
                of: disruption.member,
                relyingOn: disruption.others
            )
            if awaited == nil, step.divertsClients {
                let (member, others) = disruption
                awaited = await executor.runtime.divertClients(from: member, to: others)
            }
            return (awaited == nil, awaited)
        } catch {
            reporter.noteError(error)
            return (false, nil)
        }
    }

    private var knownRecord: ClusterRecord? {
        if case .read(let known) = record { known } else { nil }
    }

    /// Returns nil if the step failed.
    private func runStep(
        _ step: Step,
        _ reason: String,
        _ seen: Observation,
        _ cluster: EtcdCluster,
        source: String
    ) async -> Executor.Outcome? {
        if case .moveLeader = step {
            observer.history.leaders.recordTransfer(at: clocks.monotonicNow())
        }
        if case .disarm = step { observer.history.forgetAlarms() }
        // The journal moves to the trash with the cluster, so this line is written first.
        if step == .discard { await reporter.journal(step, reason, result: "begun") }
        if step.scalesWithData { watchdog.disarm() }
        let isFirstStart = startsNewMember(step)
        let before = knownRecord
        var after = before
        let outcome: Executor.Outcome
        do throws(OperatorError) {
            outcome = try await executor.run(step, &after, cluster, source: source, seen)
        } catch {
            if let after { record = .read(after) }
            if step.changesAuth {
                authObserver.recordStep(failure: error.description, at: clocks.monotonicNow())
            }
            await handleFailure(error, of: step, reason, isFirstStart: isFirstStart)
            return nil
        }
        if let after { record = .read(after) }
        if step.changesAuth { authObserver.recordStep(failure: nil, at: clocks.monotonicNow()) }
        let change = StepChange(from: before, to: after)
        await handleOutcome(outcome, of: step, reason, change, isFirstStart: isFirstStart)
        return outcome
    }

    private func startsNewMember(_ step: Step) -> Bool {
        guard case .start(let member, _) = step, let known = knownRecord else { return false }
        return unstartedSeeds.contains(member) || known.member(member)?.launched == false
    }

    private func handleOutcome(
        _ outcome: Executor.Outcome,
        of step: Step,
        _ reason: String,
        _ recordChange: StepChange,
        isFirstStart: Bool
    ) async {
        var change = recordChange
        switch outcome {
        case .unchanged, .notYet: return
        case .discarded(let location):
            isFinished = true
            reporter.reportDiscarded(to: location)
            return
        case .found(let finding): observer.history.record(finding, at: clocks.monotonicNow())
        case .changed(let before, let after): change = StepChange(before: before, after: after)
        case .replacedBinary(let message):
            await reporter.emit(.warning, .binaryReplaced, message)
            change = StepChange(before: "no process", after: message)
        case .done: break
        }
        switch step {
        case .start(let member, _):
            if !isFirstStart { observer[member].restarts += 1 }
            unstartedSeeds.remove(member)
        case .restart(let member): observer[member].recordRestart()
        case .rollBack(let member, _): observer[member].recordRollback(at: clocks.monotonicNow())
        // The new configuration gets its own time before the member is replaced.
        case .reconfigure(let member, _): observer[member].resetTimers(at: clocks.monotonicNow())
        case .correctSettings(let member):
            observer[member].resetTimers(at: clocks.monotonicNow())
            // Earlier exits must not roll back settings that are yet to be tried.
            observer[member].exits.resetBackoff()
        case .rebuild(.retireOld), .rebuild(.promoteStandby):
            unstartedSeeds = Set(knownRecord?.members.map(\.name) ?? [])
        default: break
        }
        if step.enablesNextStep { trigger() }
        if step.isMutation { await reporter.journal(step, reason, change, result: "done") }
        if let event = isFirstStart ? Reason.memberStarted : step.eventReason {
            await reporter.emit(.normal, event, "\(step): \(reason)")
        }
    }

    private func handleFailure(
        _ error: OperatorError,
        of step: Step,
        _ reason: String,
        isFirstStart: Bool
    ) async {
        await reporter.journal(step, reason, result: error.description)
        reporter.noteError(error)
        guard case .start(let member, _) = step else { return }
        let cause = ExitCause(failedStart: error)
        if cause.saysDataIsLost { await reporter.emit(.warning, cause.reason, error.description) }
        // A failed start counts as an immediate exit. Only after a first start is it certain that
        // the member never ran.
        let exit = ExitHistory.Exit(
            cause: cause,
            at: clocks.monotonicNow(),
            witnessed: isFirstStart
        )
        observer[member].exits.record(exit, served: false, ranFor: .zero)
    }

    // MARK: - Background steps

    /// No background step changes the record.
    private func startInBackground(
        _ step: Step,
        _ reason: String,
        _ seen: Observation,
        _ cluster: EtcdCluster,
        source: String
    ) {
        backgroundStep = BackgroundStep(step: step, reason: reason, change: StepChange(step, seen))
        let known = knownRecord
        background { [executor] in
            var copy = known
            do throws(OperatorError) {
                let outcome = try await executor.run(step, &copy, cluster, source: source, seen)
                await self.backgroundStepEnded(.success(outcome))
            } catch {
                await self.backgroundStepEnded(.failure(error))
            }
        }
    }

    private func backgroundStepEnded(_ result: Result<Executor.Outcome, OperatorError>) {
        backgroundStep?.result = result
        trigger()
    }

    /// Reports the outcome of the background step, if it has ended.
    func collectBackgroundStep() async {
        guard let ended = backgroundStep, let result = ended.result else { return }
        backgroundStep = nil
        let (step, reason) = (ended.step, ended.reason)
        // Failures count too, so that they leave time for the rules below.
        if case .compactHistory = step { observer.history.compactedAt = clocks.monotonicNow() }
        fleet.releasePermit(for: step, of: name)
        observer.history.invalidateProbes()
        if case .defragment(let member) = step {
            // A member does not serve while it defragments, which is not a failure.
            observer[member].resetTimers(at: clocks.monotonicNow())
        }
        if case .external = step { observer.history.recordExternalStep(result) }
        switch result {
        case .success(let outcome):
            await handleOutcome(outcome, of: step, reason, ended.change, isFirstStart: false)
        case .failure(let error): await handleFailure(error, of: step, reason, isFirstStart: false)
        }
        await reporter.endStep(step)
    }
}

extension ExitCause {
    fileprivate init(failedStart error: OperatorError) {
        self =
            switch error.code {
            case .portInUse: .portInUse(error.description)
            case .binaryMissing: .binaryMissing(error.description)
            case .damaged: .corruption(error.description)
            case .foreign: .dataLocked(error.description)
            default: .failed(code: -1, lastWords: error.description)
            }
    }
}

extension Step {
    /// Starts a member on its existing data.
    var isRestart: Bool {
        if case .start(_, .existing) = self { true } else { false }
    }

    /// Reads or rewrites a whole database, during which a member may not respond.
    fileprivate var runsInBackground: Bool {
        switch self {
        case .defragment, .compact, .compactHistory, .compareHashes: true
        case .rebuild(let step): step.runsInBackground
        case .external(let step): step.isMaintenance
        default: false
        }
    }

    /// Blocks the reconcile for a time that grows with the database.
    fileprivate var scalesWithData: Bool {
        switch self {
        case .readLastWrites: true
        case .rebuild(let step): step.scalesWithData
        default: false
        }
    }

    /// Its saved record is all that the next step needs, and clients are waiting. The steps that
    /// undo one of these are not listed, so a plan that goes back and forth still pauses.
    fileprivate var enablesNextStep: Bool {
        switch self {
        case .allocate, .markBootstrapped: true
        case .rebuild(.beginRestore), .rebuild(.beginRecovery): true
        case .rebuild(.chooseSurvivor), .rebuild(.deferSalvage), .rebuild(.salvage): true
        case .rebuild(.buildSeed), .rebuild(.usePreparedSeed), .rebuild(.retireOld): true
        case .rebuild(.promoteStandby): true
        default: false
        }
    }

    fileprivate var changesAuth: Bool {
        self == .enableAuthentication || self == .updateRootUsers || self == .disableAuthentication
    }

    fileprivate var isMutation: Bool {
        if case .rebuild(let step) = self { step.isJournaled } else { self != .compareHashes }
    }
}
