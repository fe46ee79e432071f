package import ClusterAPI
package import ClusterModel

/// Simulates a cluster in which every step succeeds at once, to show which steps the rules would
/// plan.
package struct DryRun {
    package var seen: Observation
    /// Returns the error with which a member of this configuration fails to start, or nil.
    package var flaw: (MemberLaunchConfig) -> String? = { _ in nil }
    /// The highest number of voters that were down at the same time.
    package private(set) var mostAway = 0
    /// At some point the healthy voters were not a quorum.
    package private(set) var losesQuorum = false
    /// A step that cannot be simulated; the dry run ends with it.
    package private(set) var surprise: Step?
    /// What members run, apart from a rollout in progress.
    private var program: MemberLaunchConfig

    package struct SimulatedStep: Hashable, Sendable {
        /// The time since the dry run began.
        package let after: Duration
        package let step: Step
        package let reason: String
    }

    package init(_ seen: Observation) {
        self.seen = seen
        var members: [ClusterRecord.Member] = []
        if case .read(let record) = seen.record { members = record.members }
        program =
            members.lazy.compactMap { $0.lastGood ?? $0.launch }.first
            ?? MemberLaunchConfig(program: "old", sha256: "old", arguments: [])
    }

    /// Starts from a bootstrapped cluster whose members are all healthy.
    ///
    /// - Parameter leader: The leader's name; nil for the first member.
    package init(of record: ClusterRecord, ledBy leader: String? = nil, at wall: Timestamp) {
        // Late enough that no earlier event counts as recent.
        let now = Instant(monotonic: .seconds(1_000_000), wall: wall)
        let leaderID = (leader.flatMap(record.member) ?? record.members.first)?.id
        var seen = Observation(name: record.cluster, spec: record.accepted.spec, now: now)
        seen.generation = record.accepted.metadata.generation
        seen.record = .read(record)
        seen.members = record.members.map { member in
            var observed = MemberObservation(
                name: member.name,
                directory: .intact,
                process: member.adopted == nil ? .running(processID: 1, since: .zero) : .adopted
            )
            observed.probe = DryRun.answer(of: member, in: record, ledBy: leaderID)
            let isOnProbation = !member.isVoter || member.lastGood != nil
            observed.servingSince = isOnProbation ? now.monotonic : .zero
            return observed
        }
        seen.memberList = DryRun.list(of: record)
        if record.usesTLS {
            let running = record.members.lazy.compactMap { $0.launch?.tls?.trustHash }.first
            let hash = record.rollout?.tls?.trustHash ?? running ?? "old"
            seen.certificates = CertificateObservation(trustHash: hash)
        }
        seen.auth = record.accepted.spec.auth.enabled.map { AuthObservation(isEnabled: $0) }
        self.init(seen)
    }

    package var record: ClusterRecord {
        guard case .read(let record) = seen.record else {
            fatalError("a dry run needs a cluster record")
        }
        return record
    }

    /// Applies an edit of the spec.
    package mutating func accept(_ spec: ClusterSpec) {
        // Another source of certificates brings other CAs.
        if spec.tls.isEnabled, spec.tls.mode != record.tlsSpec?.mode {
            seen.certificates = CertificateObservation(trustHash: spec.tls.mode.rawValue)
        }
        if seen.auth == nil, spec.auth.enabled != nil { seen.auth = .init(isEnabled: false) }
        let password = spec.auth.rootPassword
        if password != seen.spec.auth.rootPassword, password != ClusterSpec.Auth.RootPassword() {
            seen.auth?.outdatedUsers = ["root"]
        }
        seen.spec = spec
        seen.generation += 1
        var edited = record.accepted
        edited.spec = spec
        edited.metadata.generation += 1
        change { $0.accept(edited) }
    }

    /// Runs until the rules are idle for a minute, and returns the steps taken.
    package mutating func run() -> [SimulatedStep] {
        let beginning = seen.now.monotonic
        var done: [SimulatedStep] = []
        var idle = Duration.zero
        while idle < .seconds(60), done.count < 500, surprise == nil {
            let before = seen.now.monotonic
            let plan = turn()
            idle = plan.steps.isEmpty ? idle + (seen.now.monotonic - before) : .zero
            done += plan.steps.map { step in
                SimulatedStep(after: before - beginning, step: step, reason: plan.reason(for: step))
            }
        }
        return done
    }

    /// Simulates one reconcile and the delay until the next.
    @discardableResult
    package mutating func turn() -> Plan {
        let plan = plan(seen)
        seen.now.monotonic += max(plan.recheckAfter, .milliseconds(1))
        for step in plan.steps { carryOut(step) }
        let voters = seen.memberList?.entries.filter { !$0.isLearner }.map(\.id) ?? []
        let away = seen.members.count { member in
            !member.probe.isServing && voters.contains(record.member(member.name)?.id ?? "")
        }
        mostAway = max(mostAway, away)
        if seen.memberList != nil, !VoterSet(seen).hasQuorum { losesQuorum = true }
        return plan
    }

    private mutating func change(_ body: (inout ClusterRecord) -> Void) {
        var changed = record
        body(&changed)
        seen.record = .read(changed)
    }

    private mutating func carryOut(_ step: Step) {
        switch step {
        case .beginRollout(let target):
            let isNew = target.spec.renewsProgram(of: record.applied.spec)
            let name = isNew ? "new" : program.program
            let sha256 = isNew ? "new" : program.sha256
            let hash = seen.trustHash
            change { $0.beginRollout(to: target, program: name, sha256: sha256, trustHash: hash) }
        case .update(let name):
            change { $0.scheduleUpdate(of: name) }
            end(name, .stopped)
        case .correctSettings(let name):
            let spec = seen.spec
            change { $0.correctSettings(of: name, for: spec) }
            end(name, .stopped)
        case .reconfigure(let name, let keepsEngine):
            if let member = record.member(name) {
                let keepsNodes = seen.strandedMembers.contains(name)
                change { $0.reconfigure(member, keepsEngine: keepsEngine, keepsNodes: keepsNodes) }
            }
            // Earlier exits do not count against the new configuration. The last one is kept,
            // because it shows that a new member's start can be withdrawn.
            if let index = seen.members.firstIndex(where: { $0.name == name }) {
                seen.members[index].exits.resetBackoff()
            }
        case .resetFailedStart(let name): change { $0.update(name) { $0.launched = false } }
        case .markUpdated(let name): change { $0.endProbation(of: name) }
        case .rollBack(let name, let why):
            if let member = record.member(name) { change { $0.rollBack(member, why: why) } }
            end(name, .stopped)
        case .haltRollout(let why): change { $0.rollout?.halted = why }
        case .finishRollout:
            if let rollout = record.rollout {
                program.program = rollout.program
                program.sha256 = rollout.sha256
            }
            change { $0.finishRollout() }
        case .start(let name, _): start(name)
        case .setPlannedStop(let stop): change { $0.plannedStop = stop }
        case .moveLeader(let name):
            let id = record.member(name)?.id
            for index in seen.members.indices where seen.members[index].probe.isServing {
                seen.members[index].probe.leaderID = id
            }
        case .compareHashes:
            let answers = seen.serving.filter { !$0.probe.isLearner }.map {
                ($0.name, HashComparison.Answer(hash: 1, compactRevision: 0))
            }
            let comparison = HashComparison(
                at: seen.now.monotonic,
                revision: 5,
                answers: Dictionary(uniqueKeysWithValues: answers)
            )
            seen.comparisons = [comparison]
            seen.comparedAt = seen.now.monotonic
        case .enableAuthentication, .updateRootUsers: seen.auth = .init(isEnabled: true)
        case .disableAuthentication: seen.auth = .init(isEnabled: false)
        default: changeMembers(step)
        }
    }

    private mutating func changeMembers(_ step: Step) {
        switch step {
        case .allocateMember:
            let view = ClusterView(record, seen)
            let (spec, tls) = (view.specForNewMembers, view.securesNewPeers)
            let slot = view.markingIfTemporary(freeSlot(in: spec.network))
            change {
                $0.allocateMember(
                    in: slot,
                    on: $0.nextDisk(of: spec),
                    peerTLS: tls,
                    replacing: view.nextPredecessor
                )
            }
            if let name = record.members.last?.name {
                seen.members.append(MemberObservation(name: name, directory: .gone))
            }
        case .addLearner(let name):
            change { $0.update(name) { $0.id = "f\($0.ordinal)" } }
            guard let member = record.member(name), let id = member.id else { return }
            let urls = [member.peerURL]
            seen.memberList?.entries.append(
                .init(id: id, name: name, isLearner: true, peerURLs: urls)
            )
        case .promote(let name):
            let id = record.member(name)?.id
            if let index = seen.members.firstIndex(where: { $0.name == name }) {
                seen.members[index].probe.isLearner = false
            }
            if let index = seen.memberList?.entries.firstIndex(where: { $0.id == id }) {
                seen.memberList?.entries[index].isLearner = false
            }
        case .recordVoter(let name): change { $0.update(name) { $0.isVoter = true } }
        case .markForRemoval(let name, let departure):
            change { $0.update(name) { $0.departure = departure } }
        case .cancelRemoval(let name): change { $0.update(name) { $0.departure = nil } }
        case .remove(let id): seen.memberList?.entries.removeAll { $0.id == id }
        case .stop(let names): for name in names { end(name, .stopped) }
        case .trash(let name):
            change { $0.forget(name) }
            seen.members.removeAll { $0.name == name }
        case .markBootstrapped: change { $0.advance(.serve) }
        case .disarm: seen.alarms = []
        default: surprise = step
        }
    }

    private func freeSlot(in network: ClusterSpec.Network) -> ClusterRecord.Slot {
        let block = network.basePort == 0 ? record.block : network.basePort
        let slots = (0..<ClusterRecord.Slot.count).map { number in
            ClusterRecord.Slot(address: network.address, block: block, number: number)
        }
        return record.free(slots).first ?? slots[0]
    }

    private mutating func start(_ name: String) {
        let list = seen.memberList
        let view = ClusterView(record, seen)
        let rollout = view.joinsWithRollout ? record.rollout : nil
        let spec = view.specForNewMembers
        let program = program
        let trustHash = seen.trustHash
        change { record in
            let flags = MemberFlags(record: record, spec: spec)
            record.update(name) { member in
                if !member.isVoter, !member.launched || member.launch == nil {
                    member.launch = MemberLaunchConfig(
                        program: rollout?.program ?? program.program,
                        sha256: rollout?.sha256 ?? program.sha256,
                        arguments: flags.arguments(member, joining: list),
                        spec: spec,
                        trustHash: trustHash
                    )
                }
                member.takeNextLaunch()
                member.launched = true
            }
        }
        guard let member = record.member(name), let launch = member.launch,
            let index = seen.members.firstIndex(where: { $0.name == name })
        else { return }
        if let words = flaw(launch) {
            // The process failed before it wrote anything.
            if seen.members[index].directory == .gone { seen.members[index].directory = .empty }
            return end(name, .configuration(words))
        }
        change { $0.update(name) { $0.hasLog = true } }
        let now = seen.now.monotonic
        let leader = seen.leaderID ?? member.id
        seen.members[index].process = .running(processID: 7, since: now)
        seen.members[index].directory = .intact
        seen.members[index].servingSince = now
        seen.members[index].probe = DryRun.answer(of: member, in: record, ledBy: leader)
        if seen.memberList == nil, VoterSet.isMajority(seen.serving.count, of: record.members.count)
        {
            seen.memberList = DryRun.list(of: record)
        }
    }

    private mutating func end(_ name: String, _ cause: ExitCause) {
        guard let index = seen.members.firstIndex(where: { $0.name == name }) else { return }
        let now = seen.now.monotonic
        seen.members[index].process = .none
        seen.members[index].probe = Probe(.exited)
        seen.members[index].servingSince = nil
        seen.members[index].stoppedAt = cause == .stopped ? now : nil
        seen.members[index].exits.record(
            .init(cause: cause, at: now, witnessed: true),
            served: cause == .stopped,
            ranFor: cause == .stopped ? .seconds(100) : .zero
        )
    }

    private static func answer(
        of member: ClusterRecord.Member,
        in record: ClusterRecord,
        ledBy leaderID: EtcdMemberID?
    ) -> Probe {
        var probe = Probe(.serving)
        probe.clusterID = record.clusterID
        probe.memberID = member.id
        probe.leaderID = leaderID
        probe.revision = 5
        probe.isLearner = !member.isVoter
        return probe
    }

    private static func list(of record: ClusterRecord) -> MemberList {
        MemberList(
            clusterID: record.clusterID,
            entries: record.members.compactMap { member in
                guard let id = member.id, member.departure?.unlistedAt == nil else { return nil }
                return .init(
                    id: id,
                    name: member.name,
                    isLearner: !member.isVoter,
                    peerURLs: [member.peerURL]
                )
            }
        )
    }
}
