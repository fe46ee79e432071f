import KubernetesAPI
import OperatorSimulator
import Planning
import SeededRandom
import SimulationKit

/// Mistaken edits, and changes of the platform around a cluster that serves.
extension FaultInjector {
    func injectSecondDay(_ fault: Fault, _ generator: inout Generator) -> Bool {
        guard world.record?.activity.hasBootstrapped == true, !world.isActive(.apiOutage) else {
            return false
        }
        switch fault {
        case .badSidecar:
            guard !user.hasBadSidecar else { return false }
            user.hasBadSidecar = true
        case .lostImage: return loseImage(&generator)
        case .nodePool:
            user.pool = user.pool == "b" ? "a" : "b"
            let count = world.nodes.count { $0.pool == user.pool && $0.state != .destroyed }
            for _ in min(count, 8)..<max(min(count, 8), generator.pick([2, user.replicas, 8])) {
                world.addNode(pool: user.pool)
            }
        case .storageClass: user.storageClass += 1
        case .nodeDeletion: return deleteNode(&generator)
        case .hungDisk: return hangDisk(&generator)
        default: return false
        }
        user.applySpec()
        return true
    }

    private func loseImage(_ generator: inout Generator) -> Bool {
        let pods = world.store.all(.pods).filter { $0.name != KubernetesWorld.workPodName }
        guard let pod = generator.pickIfAny(pods) else { return false }
        guard world.lostImages.insert(pod.image).inserted else { return false }
        world.note(.fault, "image \(pod.image) is lost, and the user deletes Pod \(pod.name)")
        world.store.delete(.pods, pod.name)
        return true
    }

    private func deleteNode(_ generator: inout Generator) -> Bool {
        guard let node = busyNodes(&generator).first else { return false }
        let local = world.volumes.filter { $0.node === node }
        guard mayDestroy(local) else { return false }
        disconnect(node, as: .destroyed)
        world.cutPower(of: node)
        for volume in local { volume.isDestroyed = true }
        node.isDeleted = true
        world.store.remove(.nodes, node.name)
        world.addNode(pool: node.pool)
        return true
    }

    private func hangDisk(_ generator: inout Generator) -> Bool {
        let running = world.containers.filter { $0.memberProcess != nil && !$0.isHung }
        guard let victim = generator.pickIfAny(running) else { return false }
        let length = generator.seconds(20...400)
        world.note(.fault, "the disk of \(victim.volume.member) hangs for \(length / 1_000_000)s")
        world.checker.excuseDisruptions(for: 5_000_000)
        victim.isHung = true
        world.stage.plan(in: length) { victim.isHung = false }
        return true
    }
}
