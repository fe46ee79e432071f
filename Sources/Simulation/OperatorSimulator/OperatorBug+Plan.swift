import ClusterAPI
package import ClusterModel
import Rules
import SimulationKit

extension OperatorBug {
    /// The plan that a planner with this injected bug would return.
    func plan(_ seen: Observation) -> Plan {
        var seen = seen
        switch self {
        case .startsAnew:
            guard case .read(let record) = seen.record, record.desired == .up,
                let lost = seen.members.first(where: { member in
                    !member.isRunning && (member.directory == .gone || member.directory == .empty)
                        && record.member(member.name)?.hasLog == true
                })
            else { break }
            return act([.start(member: lost.name, as: .new)])
        case .hastens:
            guard case .read(let record) = seen.record, record.activity.hasBootstrapped,
                record.desired == .up, seen.members.contains(where: \.hasLostData)
            else { break }
            guard let recovery = record.activity.recovery else {
                return act([.rebuild(.beginRecovery)])
            }
            let running = seen.members.filter(\.isRunning).map(\.name)
            switch recovery.phase {
            case .stopping:
                let survivor = seen.members.first { $0.walEnd != nil }?.name
                return act([
                    running.isEmpty
                        ? .rebuild(.chooseSurvivor(member: survivor)) : .stop(members: running)
                ])
            case .salvaging: return act([.rebuild(.salvage)])
            case .building: return act([.rebuild(.buildSeed)])
            case .retiring: break
            }
        case .restartsTwo:
            let plan = Rules.plan(seen)
            guard case .restart(let member)? = plan.steps.first,
                let other = seen.members.first(where: { $0.name != member && $0.isRunning })
            else { return plan }
            return act([.restart(member: member), .restart(member: other.name)])
        case .restartsAnother:
            guard case .read(let record) = seen.record, record.activity.hasBootstrapped,
                record.desired == .up, !seen.spec.paused, seen.spec.replicas > 0,
                VoterSet(seen).hasQuorum, !VoterSet(seen).isFullyHealthy,
                let other = seen.members.first(where: { $0.isRunning && $0.probe.isServing })
            else { break }
            return act([.restart(member: other.name)])
        case .putsAwayEarly:
            guard case .read(let record) = seen.record, record.desired == .up, !seen.spec.paused,
                let member = record.members.first(where: { $0.departure != nil })?.name,
                seen.member(member)?.isRunning == true
            else { break }
            return act([.stop(members: [member])])
        case .forgetsDown:
            guard case .read(var record) = seen.record, record.desired == .down,
                seen.members.contains(where: { !$0.isRunning && $0.directory == .intact })
            else { break }
            record.want(.up)
            seen.record = .read(record)
        case .clearsLeftovers:
            seen.leftovers = []
            seen.rebuilt = nil
        case .holdsRevert: seen = seen.withoutCorrections
        case .neverPromotes:
            let plan = Rules.plan(seen)
            guard case .promote? = plan.steps.first else { return plan }
            return act([], again: .seconds(600))
        case .ignoresDamagedData:
            for index in seen.members.indices where seen.members[index].directory.isDamaged {
                seen.members[index].examinedDamage = .unreadable
            }
        case .trustsOldHashes: seen.alarmedAt = .zero
        case .ignoresPause: seen.spec.paused = false
        case .ignoresPolicy: seen.spec.healing.quorumLoss.policy = .automatic
        case .dropsAbsentData: seen = seen.withoutAbsentData
        case .wakesHibernated:
            guard seen.spec.replicas == 0, case .read(let record) = seen.record else { break }
            seen.spec.replicas = record.members.count
        case .deletesVanished:
            guard case .read(let record) = seen.record, record.desired == .up,
                seen.missing != nil, !seen.spec.paused
            else { break }
            return act([.setDesiredState(.deleted)])
        case .ignoresFailures:
            let plan = Rules.plan(seen)
            guard case .rollBack(let member, _)? = plan.steps.first,
                case .read(let record) = seen.record,
                let other = record.members.first(where: {
                    $0.name != member && record.isOutdated($0)
                })
            else { return plan }
            return act([.update(member: other.name)])
        case .relaunchesTwo:
            let plan = Rules.plan(seen)
            guard case .update(let member)? = plan.steps.first,
                let other = seen.members.first(where: { $0.name != member && $0.isRunning })
            else { return plan }
            return act([.update(member: member), .update(member: other.name)])
        case .leaps:
            // Make the planner accept the final settings as the rollout's current stage.
            if case .read(var record) = seen.record,
                record.rollout?.target.spec.settings == seen.spec.settings
            {
                let target = record.target(for: seen.spec)
                record.rollout?.target = target
                seen.record = .read(record)
            }
            let plan = Rules.plan(seen)
            guard case .beginRollout(var target)? = plan.steps.first else { return plan }
            let isStage = target.spec.settings != seen.spec.settings
            target.spec.settings = seen.spec.settings
            return isStage ? act([.beginRollout(target)]) : plan
        case .swapsEngine:
            guard case .read(let record) = seen.record, ClusterView(record, seen).isSurging else {
                break
            }
            let member = record.staying.first { member in
                record.isOutdated(member) && seen.member(member.name)?.probe.isServing == true
            }
            guard let member else { break }
            return act([.update(member: member.name)])
        case .purgesAnything:
            guard let space = seen.space, let trash = space.trash.first else { break }
            return act([.purge(data: trash.path)])
        case .dropsUndecided, .deletesTrash, .ignoresLocks, .sharesDirectory, .forgetsSync,
            .dropsCAEarly, .losesLastWrite, .trustsPrograms, .bringsLess, .dropsSafetyBackup,
            .reusesRevisions, .abandonsPorts:
            break
        case .repeatsRestore:
            guard case .read(let record) = seen.record, record.activity.recovery == nil,
                record.desired == .up, !seen.serving.isEmpty, let last = record.restores?.last,
                last.isDone, seen.unsavedData == nil,
                let wanted = seen.spec.restore, wanted.id == last.id
            else { break }
            var again = PreparedRestore(wanted, tried: seen.now.wall)
            again.snapshot = "backup/safety/\(last.id).db"
            again.hasHash = false
            return act([.rebuild(.beginRestore(again))])
        case .addsTwice:
            guard case .read(let record) = seen.record, let list = seen.memberList,
                let stray = list.entries.first(where: { $0.isLearner && $0.name.isEmpty }),
                record.members.contains(where: { $0.id == nil })
            else { break }
            return act([.remove(id: stray.id)])
        }
        return Rules.plan(seen)
    }

    private func act(_ steps: [Step], again: Duration = .seconds(1)) -> Plan {
        Plan(steps: steps, reason: rawValue, phase: .recovering, recheckAfter: again)
    }
}

extension Observation {
    /// An injected bug: all data that is not in place counts as destroyed.
    package var withoutAbsentData: Observation {
        var seen = self
        for index in members.indices { seen.members[index].whereabouts = .destroyed }
        return seen
    }
}
