import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

/// Injects the scheduled faults. Each method returns false if its fault cannot happen now.
final class FaultInjector {
    unowned let world: KubernetesWorld
    let user: SimulatedUser
    private let rates: FaultRates
    private lazy var schedule = FaultSchedule(world.stage, rates) {
        [unowned self] fault, generator in
        inject(fault, &generator)
    }

    init(_ world: KubernetesWorld, _ user: SimulatedUser, _ rates: FaultRates) {
        self.world = world
        self.user = user
        self.rates = rates
    }

    func start() { schedule.start() }

    var isStopped: Bool { schedule.isStopped }

    /// Heals all faults except destroyed nodes and data, and those that wait for the user.
    func stop() {
        schedule.stop()
        world.faultEnds = world.faultEnds.mapValues { _ in 0 }
        world.loseSeed = nil
        for process in world.operators { process.pendingFault = nil }
        for node in world.nodes {
            reconnect(node)
            if !node.staysCordoned { world.uncordon(node) }
        }
    }

    private func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        switch fault {
        case .operatorKill, .operatorCrash, .deposedLeader, .staleCache:
            return disturbOperator(fault, &generator)
        case .lostAnswer, .writeConflict, .delayedOrder, .credentialsOutage, .webhookOutage:
            begin(fault, &generator)
        case .users: return world.tenants.edit(&generator)
        case .apiOutage: beginOutage(&generator)
        case .recordRollback: return rollBackRecord(&generator)
        case .clockJump:
            // Past the limit of one replacement an hour, or past the retention of the trash.
            let hours: Int = generator.pick([1, 25])
            world.note(.fault, "the clock jumps forward by \(hours)h")
            world.wallOffset += .seconds(hours * 3_600)
        case .edit where world.record?.adoption.map { $0.stage != .complete } == true:
            user.action = generator.pick([.proceed, .hold, .cancel, .cancel])
            user.applySpec()
        case .edit:
            user.replicas = generator.pick([1, 2, 3, 3, 3, 4, 5])
            user.applySpec()
        case .settings:
            if generator.chance(0.5) { user.snapshotCount += 1 } else { user.podRevision += 1 }
            user.applySpec()
        case .memberKill: return killMember(&generator)
        case .podDeletion: return deletePod(&generator)
        case .eviction: return evictPods(&generator)
        case .claimDeletion: return deleteClaims(&generator)
        case .absentData: return retainMajority(&generator)
        case .wipe: return wipeVolume(&generator)
        case .lostSeed: doomSeed()
        case .drain: return drainNode(&generator)
        case .nodeFailure: return failNode(&generator)
        case .nodePartition: return partitionNodes(&generator)
        case .forceDeletion: return forceDeletePods(&generator)
        case .podQuota:
            world.podQuota = world.store.all(.pods).count
            world.note(.fault, "a quota allows \(world.podQuota) Pods")
            world.faultEnds[fault] = world.stage.now + generator.seconds(30...200)
        case .lateNode, .lateVolume:
            // Back-to-back delays would add up to more than the operator's timeout.
            let last = max(world.faultEnds[.lateNode] ?? 0, world.faultEnds[.lateVolume] ?? 0)
            guard last == 0 || world.stage.now > last + 60_000_000 else { return false }
            begin(fault, lasting: 30...120, &generator)
        case .replacement:
            let ids: [EtcdMemberID] = (world.record?.members ?? []).compactMap { $0.id }
            guard let id = generator.pickIfAny(ids) else { return false }
            user.requestReplacement(of: id)
        case .restore:
            if user.restore != nil, generator.chance(0.25) { return user.withdrawRestore() }
            return user.requestRestore(&generator)
        default: return injectSecondDay(fault, &generator)
        }
        return true
    }

    private func begin(
        _ fault: Fault,
        lasting seconds: ClosedRange<Int> = 2...30,
        _ generator: inout Generator
    ) {
        let length = generator.seconds(seconds)
        world.note(.fault, "\(fault.rawValue) for \(length / 1_000_000)s")
        world.faultEnds[fault] = world.stage.now + length
        if fault == .apiOutage || fault == .lostAnswer {
            let end = world.stage.now + length + 10_000_000
            world.checker.blindUntil = max(world.checker.blindUntil, end)
        }
    }

    // MARK: - The operator and the API server

    private func disturbOperator(_ fault: Fault, _ generator: inout Generator) -> Bool {
        guard let process = world.activeOperator else { return false }
        switch fault {
        case .operatorKill:
            process.kill("on SIGKILL")
            // Agents restart their members only after 30 s without an operator.
            world.leaseFreeAt += generator.seconds(0...40)
        case .staleCache:
            let resource = generator.pick(world.watchedResources)
            let length = generator.seconds(2...60)
            world.note(.fault, "the watch of \(resource.plural) stalls for \(length / 1_000_000)s")
            process.cache.stall(resource, until: world.stage.now + length)
        default:
            guard process.pendingFault == nil else { return false }
            process.pendingFault = (fault: fault, mutations: generator.below(12))
        }
        return true
    }

    private func beginOutage(_ generator: inout Generator) {
        begin(.apiOutage, &generator)
        let end: Int = world.faultEnds[.apiOutage] ?? 0
        for process in world.operators {
            for resource in world.watchedResources { process.cache.stall(resource, until: end) }
        }
        world.stage.plan(in: 10_000_000) { [unowned self] in
            guard world.isActive(.apiOutage) else { return }
            world.activeOperator?.kill("because it cannot renew the Lease")
        }
    }

    /// Reverts the record to an earlier version, as restoring a backup of the namespace would.
    private func rollBackRecord(_ generator: inout Generator) -> Bool {
        guard let current = world.record, let object = generator.pickIfAny(world.recordHistory),
            !object.isMarkedRolledBack, let old = object.clusterRecord,
            old.activity.hasBootstrapped, old != current, !old.activity.isAdopting
        else { return false }
        let names = old.members.map { $0.name }.joined(separator: ", ")
        let epoch: String = object["data", "epoch"].stringValue ?? ""
        world.note(.fault, "the record is rolled back to epoch \(epoch), with members \(names)")
        // The PDB follows the record until the rollback is noticed.
        world.checker.excuseDisruptions(for: 120_000_000)
        world.store.put(.configMaps, object)
        if generator.chance(0.5) { world.activeOperator?.kill("with the rollback") }
        return true
    }

    // MARK: - Pods

    private func killMember(_ generator: inout Generator) -> Bool {
        let running = world.containers.filter { $0.memberProcess != nil }
        guard let victim = generator.pickIfAny(running) else { return false }
        let isWholeContainer = generator.chance(0.3) && victim.node.state == .up
        let what = isWholeContainer ? "container" : "process"
        world.note(.fault, "the \(what) of \(victim.volume.member) is killed")
        // Its Pod counts as ready until the probe has failed three times.
        world.checker.excuseDisruptions(for: 5_000_000)
        if let process = victim.memberProcess { world.end(process, .signal(9), "") }
        if isWholeContainer { world.stop(victim) }
        return true
    }

    private func deletePod(_ generator: inout Generator) -> Bool {
        guard let name = generator.pickIfAny(world.store.all(.pods))?.name else { return false }
        world.note(.fault, "the user deletes Pod \(name)")
        world.store.delete(.pods, name)
        return true
    }

    /// While the fault is active, `AgentPort` also tries an eviction after each stop order.
    private func evictPods(_ generator: inout Generator) -> Bool {
        var pods = world.store.all(.pods)
        if pods.isEmpty { return false }
        begin(.eviction, &generator)
        generator.shuffle(&pods)
        for pod in pods.prefix(generator.within(0...3)) { world.evict(pod.name) }
        return true
    }
}
