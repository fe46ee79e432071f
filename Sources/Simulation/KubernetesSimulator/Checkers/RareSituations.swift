import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// Counts the situations that pinned seeds must reach, whenever the operator plans in one.
struct RareSituations {
    private let world: KubernetesWorld
    private let seen: Observation
    private let record: ClusterRecord

    static func count(_ plan: Plan, _ seen: Observation, in world: KubernetesWorld) {
        guard case .read(let record) = seen.record else { return }
        let situations = RareSituations(world: world, seen: seen, record: record)
        situations.countRollbacks(in: plan)
        situations.countRestores()
        for member in record.members {
            guard let pod = world.store.get(.pods, member.name) else {
                situations.countWithoutPod(member)
                continue
            }
            if world.lostImages.contains(pod.image), world.container(of: member.name) == nil {
                situations.countLostImage(of: member, plan)
            }
            if pod.nodeName == nil { situations.countUnscheduled(member, pod) }
            situations.countEdits(of: member, pod)
        }
    }

    private func count(_ counter: CoverageCounter, if isReached: Bool) {
        if isReached { world.stage.count(counter) }
    }

    private var lacksQuorum: Bool { seen.quorumLostSince != nil }

    private var awaitsRestore: Bool {
        guard let id = seen.spec.restore?.id else { return false }
        return !record.hasRestored(id) && record.activity.recovery == nil
    }

    private var changesPool: Bool {
        seen.spec.pod.nodeSelector != record.applied.spec.pod.nodeSelector
    }

    private var votersWithData: [String] {
        record.voters.map(\.name).filter { world.volume(of: $0)?.hasData == true }
    }

    private func countRollbacks(in plan: Plan) {
        for case .rollBack(let name, _) in plan.steps {
            let waited = plan.reason.contains(KubernetesWorld.noRoom)
            count(.lateNodeRolledBack, if: waited && seen.serving.count * 2 <= record.voters.count)
            let hasSidecar = world.store.get(.pods, name)?.hasSidecar == true
            let mustGrow = record.voters.count == 1 && seen.spec.replicas > 2
            count(.onlyMemberRolledBackToGrow, if: hasSidecar && mustGrow)
        }
    }

    private func countRestores() {
        if let last = record.restores?.last, last.awaitsService, seen.spec.restore?.id != last.id {
            count(.restoreLostWithoutSource, if: votersWithData.isEmpty)
        }
        if let seed = seen.seedAbsence, !seed.isTransient {
            count(.restoreFoundNoNode, if: awaitsRestore && seed.awaits == .node)
            count(.seedTiedToFullNode, if: seed.cause == .noRoom && seed.message.says(.onlyACopy))
        }
        guard let pod = world.store.get(.pods, KubernetesWorld.workPodName), pod.nodeName == nil,
            let claim = world.store.get(.claims, pod.claimName)
        else { return }
        if let volume = world.volume(boundTo: claim) {
            let isUsed = claim.annotations["etcd-operator.dev/used"] != nil
            count(.unusedWorkVolumeLost, if: volume.node?.state == .destroyed && !isUsed)
        } else if world.classesWithoutDriver.contains(claim.className) {
            let isLate = seen.backupsAbsence?.isTransient == false
            count(.restoreLackedWorkVolume, if: awaitsRestore && isLate)
        }
    }

    private func countLostImage(of member: ClusterRecord.Member, _ plan: Plan) {
        count(.imageLostInRecovery, if: record.activity.recovery != nil)
        count(.imageLostInRefusedRestore, if: plan.notes.contains { $0.reason == .restoreFailed })
        count(.imageLostInHeldMove, if: awaitsRestore && changesPool)
        guard lacksQuorum else { return }
        count(.imageLostOnLastData, if: record.voters.count > 1 && votersWithData == [member.name])
        guard member.departure != nil, let log = world.volume(of: member.name)?.readLog()
        else { return }
        let isRemoved = world.volumes.contains { (other: SimulatedVolume) -> Bool in
            other.readLog()?.story.roster.removed.contains(log.memberID) ?? false
        }
        count(.imageLostOnRemovedMember, if: isRemoved)
        count(.imageLostOnLeavingVoter, if: !isRemoved && member.isVoter)
    }

    private func countUnscheduled(_ member: ClusterRecord.Member, _ pod: Object) {
        guard !member.launched else {
            let pool = pod["spec", "nodeSelector"].stringFields
            let isSecondEdit = !pool.isEmpty && pool != seen.spec.pod.nodeSelector
            return count(.poolChangedBeforeScheduling, if: isSecondEdit)
        }
        guard !member.isVoter, pod.condition("PodScheduled")["status"] == "False" else { return }
        count(.quorumLostBesideUnscheduled, if: lacksQuorum)
        count(.seedBlockedBesideUnscheduled, if: seen.seedAbsence?.isTransient == false)
        count(.newMemberVolumeLost, if: world.volume(of: member.name)?.node?.state == .destroyed)
        let isRefused = seen.successorRefusal?.isTransient == false
        count(.newMemberKeptOldPod, if: isRefused && record.podForNewMembers != seen.spec.pod)
    }

    private func countWithoutPod(_ member: ClusterRecord.Member) {
        guard !member.launched, !member.isVoter else { return }
        let isTrashed = world.store.all(.claims).contains { (claim: Object) -> Bool in
            claim.label("member") == member.name && claim.label("trash") != nil
        }
        count(.newMemberHalfDropped, if: isTrashed)
    }

    private func countEdits(of member: ClusterRecord.Member, _ pod: Object) {
        let isRemoved = pod.hasSidecar && seen.spec.pod.sidecars.isEmpty
        count(.sidecarRemovedOnProbation, if: isRemoved && member.lastGood != nil)
        guard changesPool, let node = world.node(of: pod), node.state != .up else { return }
        count(.poolChangedWithoutQuorum, if: lacksQuorum)
        count(.poolChangedForDownLearner, if: !member.isVoter && member.launched)
    }
}
