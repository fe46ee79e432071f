package import ClusterAPI
package import Logging
package import Planning

/// Runs the steps of a plan. Every step is safe to repeat, and none waits for a member to exit.
package struct Executor: Sendable {
    let records: any Records
    let runtime: any Runtime
    let placement: any Placement
    let volumes: any VolumeReader
    let storage: any ClusterStorage
    let memberData: any MemberData
    let volumeTrash: any VolumeTrash
    let salvager: any Salvager
    let seedBuilder: any SeedBuilder
    let replacedData: any ReplacedData
    let standbyData: any StandbyData
    let members: any Members
    let programs: any ProgramStore
    /// Nil if the runtime supports no TLS.
    let certificates: (any Certificates)?
    /// Nil if the runtime cannot manage authentication.
    let passwords: (any Passwords)?
    let clocks: Clocks
    /// Never returns the same value twice.
    let newUID: @Sendable () -> String
    let logger: Logger
    let memory = RebuildMemory()

    package init(
        records: any Records,
        runtime: any Runtime & Placement,
        volumes: any Volumes,
        members: any Members,
        programs: any ProgramStore,
        certificates: (any Certificates)? = nil,
        passwords: (any Passwords)? = nil,
        clocks: Clocks,
        newUID: @escaping @Sendable () -> String = randomUID,
        logger: Logger
    ) {
        self.records = records
        self.runtime = runtime
        placement = runtime
        self.volumes = volumes
        storage = volumes
        memberData = volumes
        volumeTrash = volumes
        salvager = volumes
        seedBuilder = volumes
        replacedData = volumes
        standbyData = volumes
        self.members = members
        self.programs = programs
        self.certificates = certificates
        self.passwords = passwords
        self.clocks = clocks
        self.newUID = newUID
        self.logger = logger
    }

    /// The result of a step that did not fail.
    package enum Outcome: Hashable, Sendable {
        case done
        /// Done, with the states before and after for the journal.
        case changed(from: String, to: String)
        /// A member was started with the installed binary, because its pinned one is lost.
        case replacedBinary(String)
        case found(Finding)
        /// The step cannot run now. The next reconcile plans again.
        case notYet(String)
        /// There was nothing left to do.
        case unchanged
        /// The cluster was deleted, and its data is at this place in the trash.
        case discarded(to: String)
    }

    /// A result that the observer keeps in memory, because the record does not show it.
    package enum Finding: Hashable, Sendable {
        case compared(HashComparison)
        case compacted
        case defragmented(String)
        case admitted
        case disarmed
    }

    /// Runs one step, and saves the record whenever the step changes it.
    ///
    /// - Parameter seen: The observation that the step was planned on.
    package func run(
        _ step: Step,
        _ record: inout ClusterRecord?,
        _ cluster: EtcdCluster,
        source: String,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        switch step {
        case .allocate(let count):
            guard record == nil || record?.phase == .planned else { return .unchanged }
            // Report an unusable binary before anything is created.
            try await checkBinary(of: cluster.spec)
            record = try await create(cluster, members: count, source: source, replacing: record)
            return .done
        case .adopt(let endpoint):
            guard record == nil || record?.phase == .planned else { return .unchanged }
            record = try await adopt(from: endpoint, cluster, source: source, replacing: record)
            return .done
        case .rebuildRecord(var rebuilt):
            guard record == nil else { return .unchanged }
            rebuilt.latchDefaults()
            try await records.save(rebuilt)
            await placement.reserve(rebuilt)
            record = rebuilt
            return .done
        default:
            guard var current = record else {
                let what = "cannot \(step): no cluster record"
                throw OperatorError(.state, what, at: storage.location)
            }
            // The caller gets what the step has saved, even if the step then fails.
            var isDiscarded = false
            defer { record = isDiscarded ? nil : current }
            let outcome = try await run(step, &current, seen)
            if case .discarded = outcome { isDiscarded = true }
            return outcome
        }
    }

    private func run(
        _ step: Step,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        switch step {
        case .allocate, .adopt, .rebuildRecord: return .unchanged
        case .begin:
            guard record.phase == .planned else { return .unchanged }
            try await begin(&record, seen)
        case .markBootstrapped: try await changeMembers(&record) { $0.activity = .serving }
        case .setDesiredState(let desired): try await change(&record) { $0.want(desired) }

        case .start(let name, let state): return try await start(name, state, &record, seen)
        case .resetFailedStart(let name): return try await resetFailedStart(of: name, &record)
        case .stop(let names): return try await stop(names)
        // An unresponsive member is unlikely to use a longer grace period.
        case .restart(let name): return try await stop([name], gracePeriod: .seconds(3))

        case .discard:
            let place = try await volumeTrash.discard(record)
            await placement.release(uid: record.uid)
            return .discarded(to: place)
        case .purge(let trash): try await volumeTrash.purge(trash)
        case .putAside(let name, let place):
            return try await moveData(of: name, from: place, to: aside(name), record)
        case .putBack(let name, let place):
            return try await moveData(of: name, from: place, to: name, record)

        case .setAdoptionStage(let stage):
            try await changeMembers(&record) { $0.adoption?.stage = stage }
        case .retirePod(let name): return try await retire(name, record)

        case .allocateMember: try await allocateMember(&record, seen)
        case .addLearner(let name):
            return try await request { () throws(MemberError) in
                try await addLearner(name, &record, seen)
            }
        case .recordLearner(let name, let id):
            try await changeMembers(&record) { $0.update(name) { $0.id = id } }
        case .promote(let name):
            return try await request { () throws(MemberError) in
                try await promote(name, record, seen)
            }
        case .recordVoter(let name): return try await recordPromotion(of: name, &record, seen)
        case .markForRemoval(let name, let departure):
            try await changeMembers(&record) { $0.update(name) { $0.departure = departure } }
        case .cancelRemoval(let name): return try await cancelRemoval(of: name, &record, seen)
        case .remove(let id):
            return try await request { () throws(MemberError) in
                try await remove(id, &record, seen)
            }
        case .trash(let name): return try await trash(name, &record, seen)

        case .moveLeader(let name):
            return try await request { () throws(MemberError) in
                try await moveLeader(to: name, record, seen)
            }
        case .compareHashes:
            return try await request { () throws(MemberError) in
                try await compareHashes(record, seen)
            }
        case .compact:
            return try await request { () throws(MemberError) in try await compact(record, seen) }
        case .defragment(let name):
            return try await request { () throws(MemberError) in
                try await defragment(name, record, seen)
            }
        case .disarm(let alarms):
            return try await request { () throws(MemberError) in
                try await disarm(alarms, record, seen)
            }

        case .enableAuthentication, .updateRootUsers: return try await enableAuthentication(seen)
        case .disableAuthentication: return try await disableAuthentication(seen)

        case .beginRollout(let target): return try await beginRollout(to: target, &record, seen)
        case .enableDowngrade(let version):
            return try await request { () throws(MemberError) in
                try await changeDowngrade(to: version, record, seen)
            }
        case .cancelDowngrade:
            return try await request { () throws(MemberError) in
                try await changeDowngrade(to: nil, record, seen)
            }
        case .update(let name): return try await updateMember(name, &record)
        case .reconfigure(let name, let keepsEngine):
            return try await reconfigure(name, keepsEngine: keepsEngine, &record)
        case .markUpdated(let name):
            try await changeMembers(&record) { $0.update(name) { $0.lastGood = nil } }
        case .rollBack(let name, let why): return try await rollBack(name, because: why, &record)
        case .haltRollout(let why): try await changeMembers(&record) { $0.rollout?.halted = why }
        case .finishRollout: return try await finishRollout(&record)

        case .rebuild(let step): return try await run(step, &record, seen)
        }
        return .done
    }

    private func moveData(
        of name: String,
        from source: String,
        to target: String,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> Outcome {
        guard try await memberData.move(name, from: source, to: target, in: record) else {
            return .unchanged
        }
        return .changed(from: memberData.location(of: source), to: memberData.location(of: target))
    }

    /// Saves a change of the record. `record` keeps its value if the save fails.
    func change(
        _ record: inout ClusterRecord,
        _ body: (inout ClusterRecord) -> Void
    ) async throws(OperatorError) {
        var changed = record
        body(&changed)
        try await records.save(changed)
        record = changed
    }

    /// Saves a change of the record, and then updates the members' copies of it.
    func changeMembers(
        _ record: inout ClusterRecord,
        _ body: (inout ClusterRecord) -> Void
    ) async throws(OperatorError) {
        try await change(&record, body)
        for problem in await storage.updateCopies(of: record) {
            logger.warning(
                "cannot update a member's copy of the cluster record",
                metadata: ["error": "\(problem)"]
            )
        }
    }
}

/// 64 random bits in hexadecimal.
@Sendable package func randomUID() -> String {
    let digits = String(UInt64.random(in: .min ... .max), radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
}
