import ClusterAPI
import ClusterModel
import Logging

/// The writes that precede a plan's steps: spec edits, commands and observed facts.
extension ClusterWorker {
    // MARK: - Specs and commands

    /// Loads the record, and saves a changed spec and new commands in it.
    ///
    /// - Parameter commandCount: How many unsaved commands had arrived before `spec` was read.
    /// - Returns: The cluster to reconcile, as it is stored, and why an edit could not be saved.
    func accept(_ spec: DeclaredSpec, commandCount: Int) async -> (EtcdCluster, OperatorError?) {
        var declared = spec.cluster
        declared.metadata.generation = 1
        specWarnings = spec.warnings
        do throws(OperatorError) {
            guard try await loadRecord() else {
                commands.refuseUnsaved(OperatorError(.refused, "cluster \(name) was never started"))
                if spec.missing == nil {
                    try await records.saveDeclaration(declared)
                } else if try await records.removeDeclaration() {
                    isFinished = true
                }
                return (declared, nil)
            }
        } catch {
            record = .unusable(error.description)
            commands.refuseUnsaved(OperatorError(.refused, error.description))
            return (declared, nil)
        }
        var failure: OperatorError?
        refusal = nil
        do throws(OperatorError) {
            if spec.missing == nil { try await acceptEdit(spec) }
        } catch {
            failure = error
            await reporter.reportFailure(error)
        }
        for _ in 0..<commandCount {
            guard let command = commands.firstUnsaved else { break }
            do throws(OperatorError) {
                try await acceptCommand(command, spec)
                commands.markFirstSaved()
            } catch {
                commands.refuseFirstUnsaved(error)
            }
        }
        guard case .read(let known) = record else {
            fatalError("the cluster record of \(name) is missing")
        }
        return (known.accepted, failure)
    }

    /// Returns whether the cluster has a record. Once loaded, it is not read again.
    private func loadRecord() async throws(OperatorError) -> Bool {
        if case .read = record { return true }
        guard let loaded = try await records.load() else {
            record = .absent
            return false
        }
        record = .read(loaded)
        await executor.placement.reserve(loaded)
        await reporter.journalInterruptedSteps()
        // The previous operator may have exited before it updated the copies.
        await updateCopies(of: loaded)
        return true
    }

    /// Saves a changed spec as a new generation, before anything acts on it.
    private func acceptEdit(_ spec: DeclaredSpec) async throws(OperatorError) {
        guard case .read(var changed) = record else { return }
        var (wanted, tls) = (changed.accepted, changed.defaults.spec.tls)
        do throws(SpecProblem) {
            let resolved = try spec.resolve(changed)
            specWarnings = resolved.warnings
            (wanted, tls) = (try await admit(resolved.cluster, changed), resolved.defaultTLS)
        } catch {
            refusal = error.described(in: spec.source)
        }
        let hasMoved = spec.source != changed.source || spec.sourceIdentity != changed.sourceFolder
        guard wanted != changed.accepted || tls != changed.defaults.spec.tls || hasMoved else {
            return
        }
        // As in Kubernetes, a change of labels or annotations is not a new generation.
        let isNewSpec = wanted.spec != changed.accepted.spec
        if isNewSpec { wanted.metadata.generation += 1 }
        changed.accept(wanted)
        changed.defaults.spec.tls = tls
        changed.source = spec.source
        changed.sourceFolder = spec.sourceIdentity
        try await save(changed)
        guard isNewSpec else { return }
        let message = "accepted generation \(wanted.metadata.shownGeneration) from \(spec.source)"
        await reporter.emit(.normal, .specAccepted, message)
    }

    /// Returns the declared cluster, unless the running one cannot change to it.
    private func admit(
        _ declared: EtcdCluster,
        _ known: ClusterRecord
    ) async throws(SpecProblem) -> EtcdCluster {
        var wanted = declared
        guard wanted.spec != known.accepted.spec,
            known.activity.hasStarted || wanted.spec.isExternal
        else { return wanted }
        // Without a status, only the checks that need one are skipped.
        let status = try? await records.status()
        wanted = wanted.takingVersion(of: known, status)
        let admission = Admission(programs: executor.programs)
        let problems = await admission.problems(of: wanted.spec, in: known, status)
        if let first = problems.first { throw first }
        return wanted
    }

    private func acceptCommand(
        _ command: ClusterCommand,
        _ spec: DeclaredSpec
    ) async throws(OperatorError) {
        guard case .read(var changed) = record else { return }
        if command == .delete, spec.missing == nil {
            if let problem = spec.rejection ?? spec.readError {
                throw OperatorError(
                    .refused,
                    "cannot determine whether \(changed.source) still declares \(name): "
                        + "\(Quotation(problem))",
                    remedy: "fix the spec file first"
                )
            }
            throw OperatorError(
                .refused,
                "\(changed.source) still declares \(name), so it would be created again",
                remedy: "remove the cluster from that file first"
            )
        }
        if case .replace(let id) = command, changed.hasRemoved(id) {
            throw OperatorError(.refused, "member \(id) has already left the cluster")
        }
        let before = changed.desired
        try changed.order(command)
        if changed.desired != before { try await save(changed) }
        // Also for a repeated command: the copies may have missed it the first time.
        await updateCopies(of: changed)
        guard changed.desired != before else { return }
        // The command is saved, so a failure to report it must not look like a refusal.
        let reason = "`\(command.rawValue)` was requested"
        let change = StepChange(before: before.rawValue, after: changed.desired.rawValue)
        await reporter.journal(.setDesiredState(changed.desired), reason, change, result: "done")
        await reporter.emit(.normal, .ordered, reason)
    }

    // MARK: - Facts

    /// Marks the volumes that the facts call damaged, and updates their state in `seen`. Returns
    /// whether any was marked. A failed mark is retried in the next reconcile.
    func markDamage(_ facts: [Fact], _ seen: inout Observation) async -> Bool {
        guard case .read(let known) = record else { return false }
        var hasMarked = false
        for case .damaged(let member, let reason) in facts {
            do throws(OperatorError) {
                try await executor.memberData.markDamaged(member, because: reason)
            } catch {
                logger.warning("cannot mark a member as damaged", metadata: ["error": "\(error)"])
                // A recovery cannot select its survivor until the mark is written.
                if known.activity.recovery != nil { reporter.noteError(error) }
                continue
            }
            observer[member].unmarkedDamage = nil
            guard let index = seen.members.firstIndex(where: { $0.name == member }) else {
                continue
            }
            seen.members[index].directory = await executor.volumes.state(of: member, in: known)
            seen.members[index].unmarkedDamage = nil
            hasMarked = true
        }
        return hasMarked
    }

    func persist(_ facts: [Fact]) async throws(OperatorError) {
        guard !facts.isEmpty, case .read(let known) = record else { return }
        var changed = known
        changed.apply(facts)
        guard changed != known else { return }
        try await save(changed)
        if facts.contains(where: \.changesMembership) { await updateCopies(of: changed) }
    }

    // MARK: - Saving

    private func save(_ changed: ClusterRecord) async throws(OperatorError) {
        try await records.commit(changed)
        record = .read(changed)
    }

    /// Updates the copies that missed a change of the record, and the runtime's own files.
    func maintainVolumes() async {
        guard case .read(let known) = record else { return }
        if copies?.error != nil || copies?.record != known { await updateCopies(of: known) }
        await executor.storage.maintain(known)
    }

    private func updateCopies(of known: ClusterRecord) async {
        let error = await executor.storage.updateCopies(of: known).first
        if let error, error != copies?.error {
            logger.warning(
                "cannot update a member's copy of the cluster record",
                metadata: ["error": "\(error)"]
            )
        }
        copies = (known, error)
    }
}
