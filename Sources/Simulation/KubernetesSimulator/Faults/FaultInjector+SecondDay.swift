import ClusterModel
import KubernetesAPI
import OperatorSimulator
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
        case .nodePool: switchPool(size: generator.pick([2, user.replicas, 8]))
        case .storageClass where world.options.raisesSize: user.raiseSize()
        case .storageClass: user.chooseNewClass()
        case .missingDriver:
            user.chooseNewClass()
            world.note(.fault, "\(user.className) has no driver")
            world.classesWithoutDriver.insert(user.className)
        case .lastingCordon: return cordonAndEdit(&generator)
        case .lateAccount: nameMissingAccount(&generator)
        case .volumeTypo:
            guard !user.hasVolumeTypo else { return false }
            user.hasVolumeTypo = true
            world.stage.plan(in: generator.seconds(5...60)) { [unowned self] in
                user.hasVolumeTypo = false
                user.applySpec()
            }
        case .harmfulFlag:
            guard user.harmfulFlag == nil else { return false }
            setHarmfulFlag(&generator)
        case .nodeDeletion: return deleteNode(&generator)
        case .hungDisk: return hangDisk(&generator)
        default: return false
        }
        user.applySpec()
        return true
    }

    private func setHarmfulFlag(_ generator: inout Generator) {
        user.harmfulFlag = generator.pick(HarmfulFlag.allCases)
        if user.harmfulFlag?.needsAuthentication == true, world.options.originals == 0 {
            world.stage.plan(in: generator.seconds(20...90)) { [unowned self] in
                user.wantsAuth = true
                user.applySpec()
            }
        }
        world.stage.plan(in: generator.seconds(5...200)) { [unowned self] in
            user.harmfulFlag = nil
            user.applySpec()
        }
    }

    /// Selects the other pool, and grows it to `size` nodes.
    private func switchPool(size: Int) {
        user.pool = user.pool == "b" ? "a" : "b"
        let count = world.nodes.count { $0.pool == user.pool && $0.state != .destroyed }
        for _ in count..<max(count, size) { world.addNode(pool: user.pool) }
    }

    private func cordonAndEdit(_ generator: inout Generator) -> Bool {
        guard let node = busyNodes(&generator).first(where: { !$0.isCordoned }) else {
            return false
        }
        world.note(.fault, "\(node.name) is cordoned, and stays so")
        node.isCordoned = true
        node.staysCordoned = true
        world.publish(node)
        let movesPool = generator.chance(0.5)
        world.stage.plan(in: generator.pick([1_000_000, 100_000_000])) { [unowned self] in
            if isStopped { return }
            if movesPool { switchPool(size: user.replicas) } else { user.podRevision += 1 }
            user.applySpec()
        }
        return true
    }

    /// Half of the accounts come by themselves, and the others when the status asks for them.
    private func nameMissingAccount(_ generator: inout Generator) {
        let name = "account-\(world.stage.faultCounts[.lateAccount] + 1)"
        world.missingAccounts.insert(name)
        user.account = name
        guard generator.chance(0.5) else { return }
        world.stage.plan(in: generator.seconds(5...60)) { [unowned self] in
            world.createAccount(name)
        }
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
        world.publish(node)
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
