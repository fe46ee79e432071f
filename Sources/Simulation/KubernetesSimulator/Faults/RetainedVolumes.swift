import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

extension FaultInjector {
    /// `Fault.absentData`. The minority hangs first, so that only the retained volumes have the
    /// last writes.
    func retainMajority(_ generator: inout Generator) -> Bool {
        guard let record = world.record, record.activity == .serving, !record.isRecoveryApproved,
            world.volumes.allSatisfy({ $0.retention == nil }),
            !world.containers.contains(where: \.isHung)
        else { return false }
        var voters: [Container] = []
        for member in record.voters {
            guard let container = world.container(of: member.name), container.volume.isSound,
                let replica = container.memberProcess?.replica,
                world.leader(ofServingVoter: replica) != nil
            else { return false }
            voters.insert(container, at: replica.isLeader ? 0 : voters.count)
        }
        let quorum = VoterSet.quorum(of: voters.count)
        let victims: [SimulatedVolume] = voters.prefix(quorum).map { $0.volume }
        guard mayDestroy(victims) else { return false }
        let (absence, returns) = (generator.seconds(1...300), generator.chance(0.7))
        world.checker.excuseDisruptions(for: 25_000_000)
        for container in voters.dropFirst(quorum) {
            world.note(.fault, "\(container.volume.member) hangs for 20s")
            container.isHung = true
            world.stage.plan(in: 20_000_000) { container.isHung = false }
        }
        world.stage.plan(in: 8_000_000) { [unowned self] in
            guard !isStopped, world.record?.activity == .serving, victims.allSatisfy(\.isSound),
                mayDestroy(victims)
            else { return }
            for volume in victims { retain(volume, for: absence, returns: returns) }
        }
        return true
    }

    private func retain(_ volume: SimulatedVolume, for absence: Int, returns: Bool) {
        guard let claim = world.store.get(.claims, volume.claimName), !claim.isTerminating,
            let name = claim["spec", "volumeName"].stringValue
        else { return }
        world.note(.fault, "the user retains the volume of \(volume.member), and deletes its Pod")
        world.store.edit(.volumes, name) { $0["spec", KubernetesWorld.reclaimPolicy] = "Retain" }
        volume.retention = .init(claim: claim, due: world.stage.now + absence, returns: returns)
        deleteClaim(of: volume)
        world.store.delete(.pods, volume.member)
    }
}

extension SimulatedUser {
    /// Follows the runbook "Data is missing".
    func attendRetainedVolumes(of record: ClusterRecord) {
        for volume in world.volumes where volume.isDestroyed {
            guard let retention = volume.retention, world.stage.now >= retention.due else {
                continue
            }
            // If the status asks for no approval, the user declares the member lost in the end.
            let isOverdue = world.stage.now - retention.due > 180_000_000
            if !volume.isRetained || record.member(volume.member) == nil || isOverdue {
                volume.retention = nil
            } else if retention.returns, record.activity.recovery == nil {
                bind(volume, to: retention.claim)
            }
        }
    }

    private func bind(_ volume: SimulatedVolume, to claim: Object) {
        world.note(.ask, "the user creates PVC \(claim.name) again, on its volume")
        world.stage.count(.dataReturned)
        volume.claimUID = world.store.put(.claims, claim).uid
        (volume.retention, volume.deletedAt, volume.isDestroyed) = (nil, nil, false)
        let name = claim["spec", "volumeName"].stringValue ?? ""
        world.store.edit(.volumes, name) { $0["status", "phase"] = "Bound" }
    }

    /// Gives up the retained volumes, unless one is yet to return. The user declares the members
    /// on other volumes lost.
    func approveRecovery(of clusterID: String) {
        let retentions = world.volumes.compactMap { $0.retention }
        guard !retentions.isEmpty,
            retentions.allSatisfy({ !$0.returns && world.stage.now >= $0.due })
        else { return }
        world.note(.ask, "the user approves the recovery of cluster \(clusterID)")
        world.stage.count(.consented)
        for volume in world.volumes { volume.retention = nil }
        world.store.edit(.etcdClusters, KubernetesWorld.cluster.name) { object in
            object["metadata", "annotations", ClusterRecord.approvalAnnotation] = .string(clusterID)
        }
    }
}

extension KubernetesChecker {
    /// Checks that a recovery has given up no key of a volume that its user has not given up.
    func checkRetainedVolumes(of replaced: [String], lacking missing: [String]) {
        for volume in world.volumes where volume.isRetained && replaced.contains(volume.member) {
            guard let log = volume.readLog(),
                let key = missing.first(where: { log.story.store[$0] != nil })
            else { continue }
            report(Self.absence, "the new cluster lacks \(key), which \(volume.member) has")
        }
    }
}
