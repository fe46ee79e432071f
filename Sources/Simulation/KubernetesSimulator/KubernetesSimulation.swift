import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
package import SeededRandom
package import SimulationKit

/// One run of the Kubernetes world. Faults are injected under a writer; then they end, and the
/// cluster must reach its spec or report a true reason why it cannot.
package final class KubernetesSimulation {
    package static let checkerNames = KubernetesChecker.allNames

    /// The convergence timeout. This and the next two periods are in microseconds.
    private static let convergenceLimit = 1_800_000_000
    /// How long a cluster must match its spec without a member being started.
    private static let settledPeriod = 20_000_000
    /// How long a valid blocking reason must persist. It outlasts the user's remedies.
    private static let blockedPeriod = 180_000_000

    private let options: Options
    private let world: KubernetesWorld
    private let user: SimulatedUser
    private let injector: FaultInjector
    private var writer: Generator
    private var writes = 0

    package init(_ seed: Seed, _ options: Options, _ trace: Trace) {
        let world = KubernetesWorld(seed, options.kubernetes, trace: trace)
        let user = SimulatedUser(world)
        world.stage.ignored = options.ignored
        self.options = options
        self.world = world
        self.user = user
        injector = FaultInjector(world, user, options.faults)
        writer = seed.generator(for: 5)
    }

    package func run() -> Report {
        user.applySpec()
        world.start()
        world.stage.repeatEvery(60_000_000) { [unowned self] in user.attend() }
        scheduleWrite()
        injector.start()
        world.note(.phase, "--- faults for \(options.duration)ms")
        world.run(atMost: options.duration * 1_000) { world.stage.isViolated }
        if !world.stage.isViolated { checkConvergence() }
        // Report first, because the shutdown order must not affect the digest.
        let report = Report(world.stage, operations: writes)
        world.stage.trace = Trace()
        world.close()
        return report
    }

    // MARK: - The writer

    private func scheduleWrite() {
        world.stage.plan(in: writer.within(100_000...4_000_000)) { [unowned self] in
            write()
            scheduleWrite()
        }
    }

    /// A client may be connected to any member, even one that the operator cannot reach.
    private func write() {
        let replicas: [Replica] = world.processes.compactMap { $0.replica }
        guard !replicas.isEmpty, let leader = world.leader(ofServingVoter: writer.pick(replicas))
        else { return }
        writes += 1
        let key = "k\(writes)"
        guard world.propose(.put(key: key, value: "v"), to: leader) else { return }
        world.note(.commit, "cluster \(String(leader.clusterID, radix: 16)) acknowledges \(key)")
        if world.isBehindPartition(leader.data) { world.stage.count(.writeBehindPartition) }
        world.checker.writeAcknowledged(key, by: leader)
    }

    // MARK: - Convergence

    private func checkConvergence() {
        world.note(.phase, "--- faults stop; the clock jumps by 1h every minute")
        injector.stop()
        // Waiting for the limit of one replacement an hour would take most of the run time.
        world.stage.repeatEvery(60_000_000) { [unowned world] in world.wallOffset += .seconds(3_600)
        }
        let isIgnored = options.ignored.contains(KubernetesChecker.convergence)
        let deadline = world.stage.now + (isIgnored ? Self.blockedPeriod : Self.convergenceLimit)
        var lastProcessID = world.lastProcessID
        var quietSince = world.stage.now
        var blockedSince = world.stage.now
        var difference = "members keep being started"
        while world.stage.now < deadline {
            if world.run(atMost: 5_000_000, until: { world.stage.isViolated }) { return }
            let now = world.stage.now
            if world.lastProcessID != lastProcessID { quietSince = now }
            lastProcessID = world.lastProcessID
            guard let status = world.status else { continue }
            if !isTrulyBlocked(status) { blockedSince = now }
            if now - blockedSince >= Self.blockedPeriod { return world.stage.count(.endedBlocked) }
            guard now - quietSince >= Self.settledPeriod else { continue }
            let replicas: [Replica] = world.processes.compactMap { $0.replica }
            let isCanceled = user.action == .cancel && status.adoption?.stage == .canceled
            let found =
                isCanceled ? differenceFromOriginal(replicas) : differenceFromSpec(replicas, status)
            guard let found else {
                if let statefulSet = world.statefulSet {
                    world.checker.checkEnd(ofAdoption: statefulSet, isCanceled: isCanceled)
                }
                if !user.sharesNodes { world.checker.checkMembersAreApart() }
                return world.checker.checkEnd(replicas, status)
            }
            difference = found
        }
        let limit = Self.convergenceLimit / 1_000_000
        world.checker.report(KubernetesChecker.convergence, "after \(limit)s, \(difference)")
    }

    /// Nil if the cluster matches its spec, and the status says so.
    private func differenceFromSpec(_ replicas: [Replica], _ status: ClusterStatus) -> String? {
        guard let record = world.record else { return "there is no record" }
        guard status.phase == "Running", status.condition(.ready)?.status == .true,
            status.clusterID == record.clusterID
        else { return "the status is not Ready: \(status.plan?.reason ?? status.phase)" }
        guard record.activity.recovery == nil, record.rollout == nil else {
            return "a recovery or rollout is in progress"
        }
        if let id = user.restore, !record.hasRestored(id) { return "\(id) has not run" }
        guard record.activity.reservedSeed == nil, record.replaced == nil else {
            return "a restore has left a seed or old members behind"
        }
        let pods = world.store.all(.pods).map { $0.name }
        if let extra = pods.first(where: { record.member($0) == nil }) {
            return "Pod \(extra) is left over"
        }
        guard replicas.count == user.replicas, record.members.count == user.replicas else {
            return "\(replicas.count) members run instead of \(user.replicas)"
        }
        guard let leader = world.leader(ofServingVoter: replicas[0]) else { return "no leader" }
        let listed = Set(leader.roster.members.map { EtcdMemberID($0.id) })
        guard listed == Set(record.voters.compactMap { $0.id }) else {
            return "the member list differs from the record"
        }
        if replicas.contains(where: { $0.applied != leader.applied }) {
            return "a member has not caught up"
        }
        for process in world.processes {
            let labels = world.store.get(.pods, process.name)?.labels ?? [:]
            guard process.flags["snapshot-count"] == "\(user.snapshotCount)",
                labels[SimulatedUser.revisionLabel] == "r\(user.podRevision)",
                process.harmfulFlag == nil
            else { return "\(process.name) has an outdated configuration" }
            let claim = world.volume(of: process.name).flatMap {
                world.store.get(.claims, $0.claimName)
            }
            guard claim?.className == user.className,
                world.container(of: process.name)?.node.pool == user.pool
            else { return "\(process.name) has not been moved" }
            let request: String? = claim?["spec", "resources", "requests", "storage"].stringValue
            if let size = user.size, request != "\(size)Gi" {
                return "\(process.name) is still on a small volume"
            }
            guard world.volume(of: process.name)?.isSound == true else {
                return "\(process.name) runs on a deleted PVC"
            }
        }
        return world.checker.access.difference(in: leader.story.auth)
    }

    /// Nil if the StatefulSet's members are the only ones.
    private func differenceFromOriginal(_ replicas: [Replica]) -> String? {
        let names = world.statefulSet?.podNames ?? []
        guard world.store.all(.pods).map(\.name) == names else { return "a new Pod is left over" }
        guard let leader = replicas.first.flatMap(world.leader(ofServingVoter:)),
            leader.roster.members.map(\.name).sorted() == names
        else { return "the member list is not the original one" }
        return replicas.allSatisfy { $0.applied == leader.applied } ? nil : "a member is behind"
    }

    /// Whether the status reports the operator as blocked for a valid reason.
    private func isTrulyBlocked(_ status: ClusterStatus) -> Bool {
        guard let name = status.plan?.blockedBy, let reason = Reason(rawValue: name) else {
            return false
        }
        // The user has deleted a rolled-back record, and the members' copies do not replace it.
        guard let record = world.record else { return reason == .bootstrapRefused }
        let reasons: [Reason] = [.everythingLost, .quorumLost, .bootstrapRefused]
        guard reasons.contains(reason) else { return false }
        return !record.voters.contains { world.volume(of: $0.name)?.hasData == true }
    }
}
