import ClusterAPI
import ClusterModel
package import SeededRandom
package import SimulationKit
import StorageDoubles

/// One operator simulation: injects faults for a while, then checks that the cluster converges to
/// its spec.
package final class OperatorSimulation {
    package static let checkerNames = OperatorChecker.allNames

    private let options: Options
    private let world: OperatorWorld
    private let injector: OperatorFaultInjector
    private var clients: Generator
    private var writes = 0

    package init(_ seed: Seed, _ options: Options, _ trace: Trace) {
        self.options = options
        world = OperatorWorld(
            SimulationScheduler(seed, Network.Options(), trace),
            DeterministicExecutor(),
            options.operators
        )
        world.stage.ignored = options.ignored
        injector = OperatorFaultInjector(world, options.faults)
        clients = seed.generator(for: 5)
    }

    package func run() -> Report {
        world.startTicking()
        if options.operators.guests > 0 {
            world.startExternalCluster(options.operators.guests)
            world.run(atMost: 60_000_000) {
                world.processes.contains { $0.active?.isLeader == true }
            }
        }
        let adopts = !world.guests.isEmpty
        world.declare(
            options.operators.spec(replicas: options.operators.replicas, adopts: adopts)
        )
        world.delays = 1_000...options.operators.slowest
        world.startOperator()
        write()
        injector.start()
        phase("faults for \(options.duration)ms")
        world.run(atMost: options.duration * 1_000) { world.stage.isViolated }
        if !world.stage.isViolated { checkConvergence() }
        world.close()
        return Report(world.stage, operations: writes)
    }

    private func phase(_ text: String) {
        world.stage.note(.phase, -1) { "--- \(text)" }
    }

    /// Schedules client writes of unique keys at random intervals.
    private func write() {
        world.stage.plan(in: clients.within(100_000...10_000_000)) { [unowned self] in
            let replicas = world.processes.compactMap(\.active)
            if !replicas.isEmpty, world.alarms.isEmpty,
                let leader = world.leader(of: clients.pick(replicas)), world.confirms(leader)
            {
                writes += 1
                let key = "k\(writes)"
                if world.propose(.put(key: key, value: "v\(writes)"), to: leader) {
                    world.checker.acknowledges(key, "v\(writes)", in: leader.clusterID)
                }
            }
            write()
        }
    }

    /// The convergence timeout. It is long because a cluster gets only one replacement an hour.
    private static let timeout = 10 * 3_600 * 1_000_000
    /// How long a converged cluster must go without a member being started or replaced.
    private static let quiet = 300 * 1_000_000
    /// With an injected bug, a cluster that is quiet for this long is not worth the whole timeout.
    private static let stuck = 4_500 * 1_000_000
    /// The timeout if the convergence check is ignored.
    private static let shortTimeout = 600 * 1_000_000

    private func checkConvergence() {
        phase("faults stop")
        injector.stop()
        var next = 0
        var last = (process: world.lastProcess, ordinal: world.record?.nextOrdinal)
        var (since, isStuck) = (world.stage.now, false)
        let matters = !options.ignored.contains(OperatorChecker.convergence)
        let hasSettled = world.run(atMost: matters ? Self.timeout : Self.shortTimeout) {
            if world.stage.isViolated { return true }
            guard world.stage.now >= next else { return false }
            next = world.stage.now + 5_000_000
            // A cluster that keeps being repaired has not converged.
            let present = (process: world.lastProcess, ordinal: world.record?.nextOrdinal)
            if present != last { (last, since) = (present, world.stage.now) }
            let isQuiet = !matters || world.stage.now - since >= Self.quiet
            isStuck = world.options.mistake != nil && world.stage.now - since >= Self.stuck
            return isQuiet && unsettled == nil || isOver || isStuck
        }
        if world.stage.isViolated { return }
        if isOver {
            if world.status?.plan?.blockedBy == "DataVanished" {
                world.stage.count(.stoppedForDeletedDatabase)
            }
            if let record = world.record { world.checker.checkLogs(record) }
            return
        }
        guard hasSettled, !isStuck, let record = world.record else {
            let status = world.status
            let plan = status?.plan.map { "\($0)" } ?? "no plan"
            let members = status?.members.map { "\($0.name) \($0.health)" } ?? []
            var why = unsettled ?? "members keep being started or replaced"
            if let ready = status?.condition(.ready) { why += "; \(ready.message)" }
            return world.stage.report(
                OperatorChecker.convergence,
                "the cluster did not converge (\(why)): "
                    + "\(status?.phase ?? "?"), \(plan), " + members.joined(separator: ", ")
            )
        }
        world.checker.checkEnd(world.processes.compactMap(\.active), record)
    }

    /// How the cluster differs from its spec, or nil if it has converged.
    private var unsettled: String? {
        let replicas = world.processes.compactMap(\.active)
        guard replicas.count == injector.replicas else {
            return "\(replicas.count) members are running"
        }
        guard let leader = world.confirmedLeader else { return "no leader" }
        guard let record = world.record, record.activity.hasBootstrapped,
            record.activity.recovery == nil,
            world.status?.phase == "Running"
        else { return "the cluster is not Running, or a bootstrap or recovery is in progress" }
        if let rotation = world.status?.tls?.rotation { return rotation }
        guard world.alarms.isEmpty else { return "an alarm is active" }
        // A sole member has no peer to resync from.
        guard world.withoutDatabase.isEmpty || replicas.count == 1 else {
            return "a member runs without its database"
        }
        if let restore = injector.restore, !record.hasRestored(restore.id) {
            return "restore \(restore.id) has not completed"
        }
        let safety = (try? world.disk.list(world.root + "/backup/safety")) ?? []
        if safety.contains(where: { $0.hasSuffix(".pending") }) {
            return "the data that a restore replaced is not saved"
        }
        guard record.rollout == nil,
            world.processes.allSatisfy({ injector.settings.isIn($0.flags) }),
            record.members.allSatisfy(injector.settings.isHome)
        else { return "the members' configuration does not match the spec" }
        let ids = Set(leader.roster.voters.map { EtcdMemberID($0.id) })
        guard record.members.allSatisfy(\.isVoter), ids == Set(record.members.compactMap(\.id)),
            leader.roster.members.count == injector.replicas
        else { return "the membership does not match the cluster record" }
        guard leader.commit == leader.lastIndex,
            replicas.allSatisfy({ replica in
                replica.clusterID == leader.clusterID && replica.applied == leader.applied
            })
        else { return "some members have not caught up" }
        // A diverged member can be identified only while a majority agrees.
        let isTold = world.rottenCount * 2 < replicas.count
        return isTold && replicas.contains(where: \.isRotten) ? "a member's data has diverged" : nil
    }

    /// Whether the cluster is beyond automatic repair and the operator correctly reports that.
    private var isOver: Bool {
        guard let word = world.status?.plan?.blockedBy else { return false }
        return switch word {
        case "EverythingLost": world.intactVoters == 0 && world.checker.count == 0
        // Unmanaged members may have the newest data, so their owner must intervene.
        case "QuorumLost":
            world.record?.activity.isAdopting == true
                || world.record?.unmanagedVoters != nil && world.startedVisitors == 0
        // Stopping the survivor would destroy its deleted but still open database.
        case "DataVanished": !world.withoutDatabase.isEmpty
        // Too few intact members remain to identify the corrupt one.
        case "DataDiverged": world.rottenCount * 2 >= world.intactVoters
        // Bootstrap was interrupted before any write was acknowledged.
        case "BootstrapRefused":
            world.checker.count == 0 && world.record?.activity.hasBootstrapped != true
                // Or the record was lost, along with every copy that named its members.
                || options.faults[.lostStamp] > 0 && world.record == nil && world.hasUnknownMember
        default: false
        }
    }
}
