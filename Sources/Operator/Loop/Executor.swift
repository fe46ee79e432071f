package import ClusterAPI
package import Logging
package import Planning

/// Carries out steps. Each may be carried out again without harm; none waits for a process.
package struct Executor: Sendable {
    let directory: ClusterDirectory
    /// Where discarded clusters go.
    let trash: String
    let runtime: any Runtime
    let members: any Members
    let programs: any ProgramStore
    let tools: any RecoveryTools
    let ports: Ports
    /// Why whoever listens at a URL cannot be taken over; nil when it can.
    let objection: @Sendable (String) -> String?
    let clocks: Clocks
    /// Never gives the same twice.
    let newUID: @Sendable () -> String
    private let logger: Logger
    /// How long a member may take to end after SIGTERM.
    let patience = Duration.seconds(10)
    /// And one that does not answer anyway.
    private let hangPatience = Duration.seconds(3)

    package init(
        directory: ClusterDirectory,
        trash: String,
        runtime: any Runtime,
        members: any Members,
        programs: any ProgramStore,
        tools: any RecoveryTools,
        ports: Ports,
        objection: @escaping @Sendable (String) -> String? = Overseer.objection,
        clocks: Clocks = .machine,
        newUID: @escaping @Sendable () -> String = randomUID,
        logger: Logger = Logger(label: "etcd-operator")
    ) {
        self.directory = directory
        self.trash = trash
        self.runtime = runtime
        self.members = members
        self.programs = programs
        self.tools = tools
        self.ports = ports
        self.objection = objection
        self.clocks = clocks
        self.newUID = newUID
        self.logger = logger
    }

    /// Keeps the ports of a cluster that has a record from being given to another.
    package func reserve(_ record: ClusterRecord) {
        ports.reserve(record)
    }

    /// What came of a step.
    package enum Outcome: Hashable, Sendable {
        case done
        /// The same, with what it changed as it was and as it is.
        case changed(from: String, to: String)
        /// A member was started with the installed binary, because its pinned one is lost.
        case replacedBinary(String)
        case found(Finding)
        /// The cluster does not do it now; it will be asked again.
        case notYet(String)
        /// There was nothing left to do.
        case unchanged
        /// The cluster is no more; its files are at this path.
        case discarded(to: String)

        fileprivate var isTheEnd: Bool {
            if case .discarded = self { true } else { false }
        }
    }

    /// What is remembered of a step that leaves nothing on disk.
    package enum Finding: Hashable, Sendable {
        case compared(HashComparison)
        case compacted
        case defragmented(String)
        case admitted
        case disarmed
    }

    /// Carries out one step on the record, which is saved when it changes.
    ///
    /// - Parameter seen: What the step was decided on.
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
            // A mistake in the program should cost nothing.
            try await checkProgram(of: cluster.spec)
            record = try create(cluster, members: count, source: source, insteadOf: record)
            return .done
        case .adopt(let endpoint):
            guard record == nil || record?.phase == .planned else { return .unchanged }
            record = try await adopt(from: endpoint, cluster, source: source, insteadOf: record)
            return .done
        case .adoptRecord(let rebuilt):
            guard record == nil else { return .unchanged }
            var rebuilt = rebuilt
            rebuilt.latchDefaults()
            try directory.save(rebuilt)
            ports.reserve(rebuilt)
            record = rebuilt
            return .done
        default:
            guard var known = record else {
                throw OperatorError(.state, "cannot \(step): no cluster record", at: directory.path)
            }
            // What a step has saved stays, whatever becomes of the step.
            var isTheEnd = false
            defer { record = isTheEnd ? nil : known }
            let outcome = try await run(step, &known, seen)
            isTheEnd = outcome.isTheEnd
            return outcome
        }
    }

    private func run(
        _ step: Step,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        switch step {
        case .begin:
            guard record.phase == .planned else { return .unchanged }
            try begin(&record)
        case .start(let member, let state):
            return try await start(member, state, &record, seen)
        case .withdrawLaunch(let member):
            let files = directory.member(member)
            guard files.state(in: record) == .empty else { return .unchanged }
            try files.claim().release()
            try change(&record) { $0.update(member) { $0.launched = false } }
        case .markBootstrapped:
            try changeMembers(&record) { $0.phase = .bootstrapped }
        case .latch(let desired):
            try change(&record) { $0.want(desired) }
        case .stop(let members):
            return try stop(members, patience: patience)
        case .discard:
            // Rule 12: no process holds what is moved, seen by us or not.
            let claims = try directory.claims(record.uid)
            defer { for claim in claims { claim.release() } }
            let place = "\(trash)/\(clocks.wallNow().fileName)-\(record.namespace)-\(record.name)"
            try directory.discard(to: place)
            ports.release(uid: record.uid)
            return .discarded(to: place)
        case .allocate, .adopt, .adoptRecord:
            return .unchanged
        case .restart(let member):
            return try stop([member], patience: hangPatience)
        case .enlist:
            let spec = seen.specOfJoiners(record)
            let slot = try ports.extend(record, in: spec.network)
            // The disk of the one that is replaced may be gone for good.
            let missing = spec.storage.paths.filter { !directory.isFolder($0) }
            try changeMembers(&record) { record in
                record.enlist(in: slot, on: record.nextDisk(of: spec, without: missing))
            }
            ports.reserve(record)
        case .retire(let member, let departure):
            try changeMembers(&record) { $0.update(member) { $0.departure = departure } }
        case .recall(let member):
            // Its removal may have been asked for, and the answer lost.
            // A learner that was to leave goes on as a learner.
            if record.member(member)?.isVoter == true,
                let hindrance = try await settle(member, votes: true, record, seen)
            {
                return hindrance
            }
            try changeMembers(&record) { $0.update(member) { $0.departure = nil } }
        case .trash(let member):
            let files = directory.member(member)
            // Rule 12: held data is told of before anybody is asked.
            try files.claimToMove()?.release()
            if let hindrance = try await settle(member, votes: false, record, seen) {
                return hindrance
            }
            let place = try files.discard(at: clocks.wallNow().fileName, of: record)
            try changeMembers(&record) { $0.forget(member) }
            ports.reserve(record)
            if let place { return .changed(from: files.path, to: place) }
        case .purge(let data):
            try directory.purge(data)
        case .putAside(let member, let place):
            return try move(member, from: place, to: aside(member), record)
        case .putBack(let member, let place):
            return try move(member, from: place, to: member, record)
        case .adoptLearner(let member, let id):
            try changeMembers(&record) { $0.update(member) { $0.id = id } }
        case .admit(let member):
            if let hindrance = try await settle(member, votes: true, record, seen) {
                return hindrance
            }
            try changeMembers(&record) { $0.update(member) { $0.isVoter = true } }
            return .found(.admitted)
        case .moveLeader(let name):
            return try await asking { () throws(MemberError) in
                try await moveLeader(to: name, record, seen)
            }
        case .remove(let id):
            return try await asking { () throws(MemberError) in
                try await remove(id, &record, seen)
            }
        case .addLearner(let name):
            return try await asking { () throws(MemberError) in
                try await addLearner(name, &record, seen)
            }
        case .promote(let name):
            return try await asking { () throws(MemberError) in
                try await promote(name, record, seen)
            }
        case .compareHashes:
            return try await asking { () throws(MemberError) in
                try await compareHashes(record, seen)
            }
        case .compact:
            return try await asking { () throws(MemberError) in try await compact(record, seen) }
        case .defragment(let name):
            return try await asking { () throws(MemberError) in
                try await defragment(name, record, seen)
            }
        case .disarm(let alarms):
            return try await asking { () throws(MemberError) in
                try await disarm(alarms, record, seen)
            }
        case .beginRollout(let target): return try beginRollout(to: target, &record)
        case .relaunch(let name): return try relaunch(name, &record)
        case .correctLaunch(let name, let keepsEngine):
            return try correctLaunch(of: name, keepsEngine: keepsEngine, &record)
        case .accept(let name):
            try changeMembers(&record) { $0.update(name) { $0.lastGood = nil } }
        case .rollBack(let name, let why): return try rollBack(name, because: why, &record)
        case .haltRollout(let why): try changeMembers(&record) { $0.rollout?.halted = why }
        case .finishRollout: return try finishRollout(&record)
        case .beginRestore(let prepared): try beginRestore(prepared, &record, seen)
        case .beginRecovery: try beginRecovery(&record, seen)
        case .cancelRecovery: return try cancelRecovery(&record)
        case .chooseSurvivor: return try chooseSurvivor(&record, seen)
        case .salvage: return try await salvage(&record, seen)
        case .buildSeed:
            defer { ports.reserve(record) }
            return try await buildSeed(&record, seen)
        case .retireOld:
            defer { ports.reserve(record) }
            return try retireOld(&record)
        }
        return .done
    }

    /// Moves a member's directory from one place to another, which must be free.
    private func move(
        _ member: String,
        from source: String,
        to target: String,
        _ record: ClusterRecord
    ) throws(OperatorError) -> Outcome {
        let (here, there) = (directory.member(source), directory.member(target))
        // Rule 12: nobody uses what is moved, seen by us or not.
        let claim = try here.claim()
        defer { claim.release() }
        let isFree =
            here.state(in: record) == .empty
            && directory.member(member).state(in: record) == .misplaced(owner: source)
        guard isFree || here.state(in: record) == .misplaced(owner: member) else {
            return .unchanged
        }
        try here.move(to: there, as: member, record)
        return .changed(from: here.path, to: there.path)
    }

    /// Writes down whose log was seen, so that it is known for ever that there was one.
    package func keepLogs(
        _ seen: [MemberObservation],
        _ record: inout ClusterRecord
    ) throws(OperatorError) {
        let names = seen.filter { $0.directory == .intact }.map(\.name)
        guard record.members.contains(where: { names.contains($0.name) && !$0.hasLog }) else {
            return
        }
        try change(&record) { record in
            for name in names { record.update(name) { $0.hasLog = true } }
        }
    }

    /// Who leaves may be the only one to tell that it is off the list: the answer to our request
    /// was lost, and nobody serves any more.
    func keepRemovals(
        _ seen: Observation,
        _ record: inout ClusterRecord
    ) throws(OperatorError) {
        // A recovery has decided whose votes count.
        if record.recovery != nil { return }
        let told = seen.members.filter { $0.exits.last?.cause.saysItWasRemoved == true }.map(\.name)
        let removed = record.members.filter { member in
            told.contains(member.name) && member.departure.map { $0.unlistedAt == nil } ?? false
        }
        if removed.isEmpty { return }
        try changeMembers(&record) { record in
            for member in removed {
                record.update(member.name) { $0.departure?.unlistedAt = seen.now.wall }
            }
        }
    }

    /// Who else has a vote must be known when nobody can be asked any more.
    func keepStrangers(
        _ seen: Observation,
        _ record: inout ClusterRecord
    ) throws(OperatorError) {
        guard let found = seen.foundStrangers(record), found != record.strangers ?? [] else {
            return
        }
        try changeMembers(&record) { $0.strangers = found.isEmpty ? nil : found }
    }

    /// A restore is over when the cluster serves again; how long it took is known from then on.
    func keepEndOfRestore(
        _ seen: Observation,
        _ record: inout ClusterRecord
    ) throws(OperatorError) {
        guard let last = record.restores?.indices.last, record.recovery == nil,
            record.restores?[last].awaitsService == true, Electorate(seen)?.hasQuorum == true
        else { return }
        try change(&record) { $0.restores?[last].served = seen.now.wall }
    }

    /// A change of who the members are, which their copies of the record are told.
    func changeMembers(
        _ record: inout ClusterRecord,
        _ body: (inout ClusterRecord) -> Void
    ) throws(OperatorError) {
        try change(&record, body)
        for problem in directory.renewCopies(record) {
            logger.warning(
                "cannot update a member's copy of the cluster record",
                metadata: ["error": "\(problem)"]
            )
        }
    }

    private func change(
        _ record: inout ClusterRecord,
        _ body: (inout ClusterRecord) -> Void
    ) throws(OperatorError) {
        var changed = record
        body(&changed)
        try directory.save(changed)
        record = changed
    }

    private func start(
        _ name: String,
        _ state: InitialState,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        let files = directory.member(name)
        if case .running = runtime.process(using: files.data) { return .unchanged }
        let joins = record.member(name).map { !$0.isVoter && !$0.launched } ?? false
        if joins, let notYet = try await prepareJoin(name, &record, seen) { return notYet }
        guard let member = record.member(name), let launch = member.next ?? member.launch else {
            throw OperatorError(
                .state,
                "cannot start \(name): no recorded configuration",
                at: directory.path
            )
        }
        // What was observed may have changed since: the last look is the one that counts.
        let found = files.state(in: record)
        try files.claim().release()
        let isAsDecided =
            switch (state, found) {
            case (.existing, .intact), (.new, .empty), (.new, .gone): true
            // Who joins has nothing yet.
            case (.existing, .empty), (.existing, .gone): joins
            default: false
            }
        guard isAsDecided else {
            throw OperatorError(
                .foreign,
                "cannot start \(name): its directory changed after the start was planned "
                    + "(\(found))",
                at: files.path
            )
        }
        try ports.probe([member.slot])
        let arguments = try ListenAddress.resolve(in: launch.arguments, host: member.slot.address)
        try stamp(name, record)
        let executable = try await binary(for: name, launch, record)
        if found == .intact, !launch.isEmbedded {
            try await verifyWAL(of: name, binary: executable.path, record)
        }
        if let pinned = executable.replacement?.pinned {
            try changeMembers(&record) { $0.replaceBinary(launch.sha256, with: pinned, of: name) }
        }
        try adoptNext(name, &record)
        // `prepareJoin` set its launch in memory only: this saves it and renews the copies.
        if joins { try changeMembers(&record) { _ in } }
        // From here on data may exist, and who dies before the start has spoilt the member.
        if joins || state == .new {
            try change(&record) { $0.update(name) { $0.launched = true } }
        }
        let process = try runtime.start(
            executable.path,
            // Where things are now, wherever they were at the first start.
            arguments + [
                "--data-dir=\(files.data)", "--initial-cluster-state=\(state.rawValue)",
            ],
            data: files.data,
            log: files.log
        )
        if let message = executable.replacement?.message { return .replacedBinary(message) }
        return .changed(from: "no process", to: "process \(process)")
    }

    /// The command line of a member that joins names all members that are listed now. Returns why
    /// it cannot be started yet.
    private func prepareJoin(
        _ name: String,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome? {
        guard let member = record.member(name) else { return nil }
        let list: MemberList
        do throws(MemberError) {
            list = try await confirmed(record, by: seen.witnesses(record)).list
        } catch  where error.kind == .notYet {
            return .notYet(error.description)
        } catch {
            throw OperatorError(.member, error.description)
        }
        guard list.entry(member.id) != nil else {
            return .notYet("\(name) is not in the member list")
        }
        let program =
            try seen.joinsAsRolledOut(record) ? rolledOutProgram(record) : appliedProgram(record)
        let spec = seen.specOfJoiners(record)
        let launch = LaunchRecord(
            program: program.program,
            sha256: program.sha256,
            arguments: MemberFlags(record: record, spec: spec).arguments(member, joining: list),
            restartedAt: spec.restartedAt
        )
        record.update(name) { $0.launch = launch }
        return nil
    }

    func stamp(_ member: String, _ record: ClusterRecord) throws(OperatorError) {
        if let disk = record.member(member)?.disk {
            try directory.member(member).settle(on: disk, of: record)
        }
        guard let problem = try directory.member(member).stamp(record) else { return }
        logger.warning(
            "cannot update a member's copy of the cluster record",
            metadata: ["error": "\(problem)"]
        )
    }

    func stop(
        _ names: [String],
        patience: Duration
    ) throws(OperatorError) -> Outcome {
        var told: [String] = []
        for member in names {
            let data = directory.member(member).data
            let process = runtime.process(using: data)
            guard try runtime.stop(data, patience: patience) else { continue }
            guard case .running(let id, _) = process else { continue }
            told.append("\(member): process \(id)")
        }
        if told.isEmpty { return .unchanged }
        return .changed(from: told.joined(separator: "; "), to: "stop signal sent")
    }

    func program(of spec: ClusterSpec) -> String { programs.path(of: spec.engine) }
}

/// 64 random bits in hexadecimal.
@Sendable package func randomUID() -> String {
    let digits = String(UInt64.random(in: .min ... .max), radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
}
