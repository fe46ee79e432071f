import ClusterAPI
import Planning
import Synchronization

/// How a plan is carried out, and what is told of that.
extension ClusterWorker {
    /// Takes the steps in order; a step that fails ends them. Starts are independent of each other:
    /// the failure of one must not keep another member down. Returns what a step has to wait for.
    func execute(
        _ plan: Plan,
        _ seen: Observation,
        _ cluster: EtcdCluster,
        _ source: String
    ) async -> String? {
        var waiting: String?
        for step in plan.steps {
            let reason = plan.reason(for: step)
            let isFirst = step.startsFirst(of: record, seed: unstartedSeed)
            if !step.isRestart { observer.outdate() }
            var known: ClusterRecord? = if case .read(let record) = record { record } else { nil }
            if let full = observer.fleet.takePlace(for: step, of: name) { return full }
            if known != nil, step.isMutation { reporter.begin(step, reason) }
            if step.takesLong {
                begin(step, reason, known, cluster, source, seen)
                return step.end
            }
            if case .moveLeader = step { observer.noteHandover() }
            if case .disarm = step { observer.noteDisarming() }
            defer { reporter.end(step) }
            // The journal goes to the trash with the rest, so this is written before.
            if step == .discard { reporter.journal(step, reason, result: "begun") }
            if step.copiesData { passBegan.withLock { $0 = nil } }
            let before = known
            let outcome: Executor.Outcome
            do throws(OperatorError) {
                outcome = try await executor.run(step, &known, cluster, source: source, seen)
            } catch {
                if let known { record = .read(known) }
                reporter.journal(step, reason, result: error.description)
                reporter.note(error)
                if case .purge(let data) = step { observer.passOver(trash: data) }
                guard case .start(let member, _) = step else { return waiting }
                let cause = ExitCause(error)
                if cause.saysDataIsLost { reporter.tell(.warning, cause.reason, error.description) }
                observer.countFailure(member, cause, isFirst: isFirst)
                continue
            }
            if let known { record = .read(known) }
            if case .notYet(let cause) = outcome {
                let why = "a retry (\(cause))"
                guard case .start = step else { return why }
                waiting = waiting ?? why
                continue
            }
            tell(outcome, of: step, reason, StepChange(from: before, to: known), isFirst: isFirst)
            if hasEnded { return nil }
        }
        return waiting
    }

    /// Remembers and reports what a step has brought about.
    private func tell(
        _ outcome: Executor.Outcome,
        of step: Step,
        _ reason: String,
        _ change: StepChange,
        isFirst: Bool
    ) {
        var change = change
        switch outcome {
        case .unchanged, .notYet: return
        case .discarded(let place):
            hasEnded = true
            reporter.tellEnd(place)
            return
        case .found(let finding): observer.note(finding)
        case .changed(let before, let after): change = StepChange(before: before, after: after)
        case .replacedBinary(let message):
            reporter.tell(.warning, "BinaryReplaced", message)
            change = StepChange(before: "no process", after: message)
        case .done: break
        }
        if case .start(let member, _) = step, !isFirst { observer.countRestart(member) }
        if case .start = step { unstartedSeed = nil }
        if step == .retireOld, case .read(let known) = record {
            unstartedSeed = known.members.first?.name
        }
        if case .restart(let member) = step { observer.noteRestart(member) }
        if step.isMutation {
            reporter.journal(step, reason, change, result: "done")
        }
        if let word = isFirst ? "MemberStarted" : step.eventReason {
            reporter.tell(.normal, word, "\(step): \(reason)")
        }
    }

    /// Has a step carried out beside the passes. None of those changes the record.
    private func begin(
        _ step: Step,
        _ reason: String,
        _ record: ClusterRecord?,
        _ cluster: EtcdCluster,
        _ source: String,
        _ seen: Observation
    ) {
        underWay = (step, reason, StepChange(step, seen))
        aside { [executor] in
            var record = record
            do throws(OperatorError) {
                let outcome = try await executor.run(step, &record, cluster, source: source, seen)
                await self.finish(.success(outcome))
            } catch {
                await self.finish(.failure(error))
            }
        }
    }

    private func finish(_ result: Result<Executor.Outcome, OperatorError>) {
        self.result = result
        bell.ring()
    }

    /// Takes note of the end of what was done beside the passes.
    func settle() {
        guard let (step, reason, change) = underWay, let result else { return }
        (underWay, self.result) = (nil, nil)
        observer.fleet.ended(step, of: name)
        observer.outdate()
        if case .defragment(let member) = step { observer.excuse(member) }
        switch result {
        case .success(let outcome): tell(outcome, of: step, reason, change, isFirst: false)
        case .failure(let error):
            reporter.journal(step, reason, result: error.description)
            reporter.note(error)
        }
        reporter.end(step)
    }
}

extension ExitCause {
    /// What a start that the operator could not even make says about the next one.
    fileprivate init(_ error: OperatorError) {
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
    /// It starts a member on the data that it has.
    var isRestart: Bool {
        if case .start(_, .existing) = self { true } else { false }
    }

    /// It starts a member that has never run.
    fileprivate func startsFirst(of record: RecordState, seed: String?) -> Bool {
        guard case .start(let name, _) = self, case .read(let known) = record else { return false }
        return name == seed || known.member(name)?.launched == false
    }

    /// It rewrites or reads whole databases, and the member may answer nobody meanwhile.
    fileprivate var takesLong: Bool {
        switch self {
        case .defragment, .compact, .compareHashes: true
        default: false
        }
    }

    /// Nothing else is done for the cluster meanwhile, however large its database is.
    fileprivate var copiesData: Bool {
        switch self {
        case .chooseSurvivor, .salvage, .buildSeed, .retireOld: true
        default: false
        }
    }

    /// False of what only looks.
    fileprivate var isMutation: Bool { self != .compareHashes }
}
