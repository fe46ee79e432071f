import ClusterAPI
import ClusterModel
import Rules
import TestKit
import Testing

/// Random observations, plausible or not, and the properties that all their plans must have.
@Suite struct PropertyTests {
    @Test(arguments: Seed.batch(40)) func `no plan breaks a safety rule`(seed: Seed) {
        var generator = seed.generator()
        for _ in 0..<200 {
            let seen = RandomObservation.make(&generator)
            let plan = plan(seen)
            check(plan, seen)
            hold(plan == Rules.plan(seen))
        }
    }

    /// Otherwise the safety test above would prove nothing about the missing steps.
    @Test(.inRelease)
    func `the randomly generated cluster states make the planner produce every expected step`() {
        var kinds: Set<String> = []
        for number in 1...40 as ClosedRange<UInt64> {
            var generator = Seed(number).generator()
            for _ in 0..<2000 {
                for step in plan(RandomObservation.make(&generator)).steps {
                    kinds.insert(step.kind)
                }
            }
        }
        let all = [
            "AllocateCluster", "RebuildRecord", "BeginBootstrap", "StartMember", "MarkUpdated",
            "BeginRollout", "ReconfigureMember", "UpdateMember", "RollBackMember",
            "CompleteRollout", "ResetFailedStart", "CompleteBootstrap", "StopMembers",
            "SetDesiredState", "TrashCluster", "MarkForRemoval", "CancelRemoval", "RestartMember",
            "MoveLeader", "RemoveMember", "TrashMember", "MoveDirectoryAside", "MoveDirectoryBack",
            "AllocateMember", "AddLearner", "RecordLearner", "PromoteLearner", "RecordVoter",
            "CompareHashes", "Compact", "Defragment", "DisarmAlarms", "BeginRecovery",
            "CancelRecovery", "SelectSurvivor", "SnapshotSurvivor", "CreateSeedMember",
            "RetireOldMembers", "AbandonSurvivor", "CorrectSettings", "ExamineDamagedData",
        ]
        #expect(Set(all).subtracting(kinds).sorted() == [])
        #expect(kinds.subtracting(all).sorted() == [])
    }

    private func check(_ plan: Plan, _ seen: Observation) {
        hold(plan.steps.filter(\.isDisruptive).count <= 1)
        hold(plan.recheckAfter > .zero)
        hold(!plan.reason.isEmpty)
        if seen.spec.paused { hold(plan.steps.isEmpty) }
        for step in plan.steps where seen.runningStep != nil {
            // Only a user's command may disrupt while a step is running.
            if case .stop = step { continue }
            hold(!step.isDisruptive || step == .discard)
        }
        guard case .read(let record) = seen.record else {
            for step in plan.steps {
                switch step {
                case .allocate: hold(seen.leftovers.isEmpty && seen.record == .absent)
                case .rebuildRecord: hold(seen.record == .absent)
                default: Issue.record("\(step) without a record")
                }
            }
            return
        }
        for step in plan.steps { check(step, plan, record, seen) }
    }

    private func check(_ step: Step, _ plan: Plan, _ record: ClusterRecord, _ seen: Observation) {
        switch step {
        case .start(let name, let state):
            guard let member = record.member(name),
                let observed = seen.members.first(where: { $0.name == name })
            else {
                Issue.record("\(name) is nobody")
                return
            }
            hold(record.desired == .up)
            hold(seen.spec.replicas > 0)
            hold(observed.process == .none)
            switch state {
            case .new:
                hold(observed.directory == .empty || observed.directory == .gone)
                hold(record.activity == .bootstrapping || plan.steps.first == .begin)
                hold(!record.activity.hasStarted || !member.launched)
            case .existing where !member.isVoter && !member.launched:
                hold(member.id != nil && observed.directory != .damaged(""))
            case .existing:
                hold(observed.directory == .intact)
            }
        case .begin:
            hold(!record.activity.hasStarted)
        case .markBootstrapped:
            hold(record.activity == .bootstrapping)
            let missing = seen.members.filter { $0.directory != .intact }
            let isLost =
                ClusterView(record, seen).hasLostQuorum && missing.count < seen.members.count
            hold(missing.isEmpty || VoterSet(seen).hasQuorum || isLost)
            for member in missing {
                hold(member.hasLostData && record.member(member.name)?.launched == true)
            }
        case .resetFailedStart(let name):
            let observed = seen.members.first { $0.name == name }
            let isUnwritten =
                record.activity == .bootstrapping && seen.members.allSatisfy(\.hasLostData)
            hold(observed?.directory == .empty)
            hold(observed?.exits.last?.witnessed == true || isUnwritten)
        case .stop where record.activity.recovery != nil && record.desired != .deleted:
            hold(
                record.activity.recovery?.phase == .stopping
                    && ClusterView(record, seen).hasLostQuorum
            )
        case .stop(let names) where record.desired == .up && seen.spec.replicas > 0:
            // Only a member that is already removed, or runs in another's directory, is stopped.
            for name in names {
                if case .misplaced = seen.member(name)?.directory { continue }
                hold(seen.memberList?.entry(record.member(name)?.id) == nil)
                hold(record.member(name)?.departure != nil)
            }
        case .stop:
            break
        case .discard:
            hold(record.desired == .deleted)
            hold(seen.members.allSatisfy { $0.process == .none })
        case .setDesiredState(let desired):
            let isVanished = desired == .deleted && seen.spec.deletionPolicy == .delete
            hold(isVanished || record.desired == .deleted && seen.missing == nil)
        case .allocate(let count):
            let isAsPlanned = record.applied.spec.settings == seen.spec.settings
            hold(!record.activity.hasStarted && (record.members.count != count || !isAsPlanned))
            hold(record.members.allSatisfy { !$0.launched })
        case .setAdoptionStage, .retirePod:
            Issue.record("\(step) without an adoption")
        case .adopt, .rebuildRecord:
            Issue.record("\(step) over a record")
        case .rebuild(.beginRecovery):
            let voters = record.voters
            let kept = voters.filter { member in
                seen.members.first { $0.name == member.name }?.hasLostData != true
            }
            hold(!kept.isEmpty && kept.count * 2 <= voters.count)
            hold(!VoterSet(seen).hasQuorum)
            hold(seen.members.allSatisfy { $0.isRunning || !$0.directory.isUnreadable })
        case .rebuild(.chooseSurvivor), .rebuild(.salvage), .rebuild(.abandonSurvivor),
            .rebuild(.buildSeed), .rebuild(.cancelRecovery), .rebuild(.examineDamage):
            hold(record.activity.recovery?.phase != .retiring)
            let isHopeless = ClusterView(record, seen).presumedVoters.allSatisfy { voter in
                seen.member(voter.name)?.hasLostData == true
            }
            let isOver = step == .rebuild(.cancelRecovery)
            let isUnwanted = record.desired == .down || seen.spec.replicas == 0
            // Writes to an old member in the meantime would be in no copy.
            let isUsed = seen.members.contains { $0.process != .none }
            hold(
                ClusterView(record, seen).hasLostQuorum != isOver
                    || isOver && (isHopeless || isUnwanted || isUsed)
            )
            if case .rebuild(.chooseSurvivor) = step {
                hold(seen.members.allSatisfy { $0.process == .none })
            }
        case .rebuild(.retireOld):
            hold(record.activity.recovery?.phase == .retiring)
        case .restart(let name) where seen.memberList == nil && !hasBegun(name, seen):
            // The member is reachable but serves no client, and no other member is restarting.
            hold(seen.serving.isEmpty && seen.fleet.suspicion == nil)
            hold(seen.member(name)?.silentSince != nil)
            hold(
                seen.members.allSatisfy { member in
                    !member.hasFailedRestart || member.isRunning || member.directory != .intact
                }
            )
        case .restart(let name) where hasBegun(name, seen),
            .update(let name) where hasBegun(name, seen),
            .rollBack(let name, _) where hasBegun(name, seen) || !isRunning(name, seen):
            break
        case .beginRollout, .haltRollout, .finishRollout:
            // They write to the record alone.
            hold(record.activity.hasStarted && record.desired == .up)
            let isUnderWay = record.members.contains { $0.next != nil || $0.lastGood != nil }
            if step == .finishRollout { hold(!isUnderWay) }
        case .correctSettings(let name):
            hold(
                record.activity.hasStarted && record.desired == .up && record.rollout?.halted == nil
            )
            hold(seen.member(name)?.probe.isServing == false)
            hold(
                seen.member(name)?.runsWithoutFiles == false || record.member(name)?.hasLog == false
            )
            let others = record.voters.filter { $0.name != name }.compactMap {
                seen.member($0.name)
            }
            hold(
                !isRunning(name, seen) || record.voters.count < 3 || VoterSet(seen).hasQuorum
                    || !record.activity.hasBootstrapped
                    || others.allSatisfy { $0.probe.isServing || $0.probe.verdict == .denied }
            )
        case .reconfigure(let name, _):
            hold(record.activity.hasStarted && !isRunning(name, seen))
        case .putAside(_, let place), .putBack(_, let place):
            hold(record.activity.hasStarted && record.desired == .up)
            hold(seen.member(place).map { $0.process == .none } ?? place.hasPrefix("."))
        case .rollBack(let name, _) where seen.members.count < 3 && seen.memberList == nil:
            hold(seen.member(name)?.probe.isServing == false)
        case .compareHashes:
            // A comparison is harmless.
            hold(record.activity.hasBootstrapped)
        default:
            // A hung member may keep a new cluster from ever serving.
            let mayBeNew = if case .restart = step { true } else { false }
            hold(record.activity.hasBootstrapped || mayBeNew && record.activity == .bootstrapping)
            hold(record.desired == .up)
            checkMembership(step, record, seen)
        }
    }

    /// Steps that change a running cluster need a quorum, and leave one.
    private func checkMembership(_ step: Step, _ record: ClusterRecord, _ seen: Observation) {
        let serving = Set(seen.serving.compactMap(\.probe.memberID))
        let list = seen.memberList?.entries ?? []
        let voters = Set(list.filter { !$0.isLearner }.map(\.id))
        let healthy = serving.intersection(voters)
        if healthy.count * 2 <= voters.count { Issue.record("\(step) without a quorum") }
        switch step {
        case .remove(let id) where voters.contains(id):
            hold(healthy.subtracting([id]).count * 2 > voters.count - 1)
        case .update where voters.count < 3, .rollBack where voters.count < 3:
            hold(seen.spec.replicas < 3 && healthy == voters)
        case .restart(let name), .update(let name), .rollBack(let name, _):
            let id = record.member(name)?.id ?? ""
            hold(healthy.subtracting([id]).count * 2 > voters.count)
        case .markUpdated(let name):
            hold(seen.member(name)?.probe.isServing == true)
        case .promote(let name):
            let id = record.member(name)?.id ?? ""
            hold(list.contains { $0.id == id && $0.isLearner } && serving.contains(id))
        case .trash(let name):
            hold(seen.members.first { $0.name == name }?.process == ProcessState.none)
            hold(!list.contains { $0.id == record.member(name)?.id })
            hold(record.member(name)?.departure != nil)
        case .markForRemoval(_, let departure) where departure.isFinal:
            // Removing a learner makes no new copy of the data.
            if departure.cause != .fellBehind, departure.cause != .removed {
                hold(seen.space?.isShort != true || !isVoter(step, record))
            }
            let isKnown = seen.members.allSatisfy { $0.isRunning || !$0.directory.isUnreadable }
            hold(isKnown || departure.cause == .removed)
        case .moveLeader(let name):
            hold(seen.member(name)?.probe.isServing == true)
            hold(record.member(name)?.id != seen.leaderID)
        case .defragment:
            hold(seen.space?.isShort != true)
        case .allocateMember:
            hold(seen.space?.isShort != true)
            hold(record.members.count < seen.spec.replicas)
        default: break
        }
    }

    /// Whether the member has already been asked to stop.
    private func hasBegun(_ name: String, _ seen: Observation) -> Bool {
        seen.member(name)?.isStopping == true
    }

    private func isRunning(_ name: String, _ seen: Observation) -> Bool {
        seen.member(name)?.isRunning == true
    }

    private func isVoter(_ step: Step, _ record: ClusterRecord) -> Bool {
        guard case .markForRemoval(let name, _) = step else { return false }
        return record.member(name)?.isVoter == true
    }

    /// `#expect` for a condition that is checked very often.
    private func hold(_ condition: Bool, line: Int = #line) {
        if !condition { Issue.record("the rule of line \(line) does not hold") }
    }
}

extension DirectoryState {
    fileprivate var isUnreadable: Bool {
        if case .unknown = self { true } else { false }
    }
}

extension Trait where Self == ConditionTrait {
    static var inRelease: Self {
        #if DEBUG
        .disabled("too slow in a debug build")
        #else
        .enabled(if: true)
        #endif
    }
}
