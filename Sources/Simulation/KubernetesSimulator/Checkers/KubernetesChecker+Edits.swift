import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// Checks that an edit that cannot work costs no voter, and that a move leaves the members apart.
extension KubernetesChecker {
    /// The operator knows of a change after this long, even through a stalled watch.
    private static let noticePeriod = 90_000_000

    /// - Parameter seen: Gives the record and the spec. All else is judged from the true state.
    func checkEdits(in plan: Plan, _ seen: Observation) {
        checkRoom(in: plan, seen)
        if let why = plan.refusedAdvice(seen) { report(Wait.acceptance, why) }
        guard case .read(let record) = seen.record, record.activity.recovery == nil,
            record.adoption?.isActive != true, world.stage.now >= max(excusedUntil, blindUntil)
        else { return }
        for step in plan.steps {
            switch step {
            case .markForRemoval(let name, let departure)
            where departure.cause == .scaledDown && departure.isRequested != true
                && departure.isForRestore != true:
                checkScaleDown(of: name, to: seen.spec.replicas)
            case .update(let name): checkUpdate(of: name, in: record)
            default: continue
            }
        }
    }

    func podScheduled(_ name: String, on node: SimulatedNode) {
        guard let predecessor = world.record?.member(name)?.predecessor,
            world.store.get(.pods, predecessor)?.nodeName == node.name
        else { return }
        world.stage.count(.successorSharedNode)
    }

    /// Checks a cluster that has reached a spec with required anti-affinity.
    func checkMembersAreApart() {
        for node in world.nodes {
            let members = world.containers.filter { $0.node === node && $0.memberProcess != nil }
            guard members.count > 1 else { continue }
            let names = members.map { $0.volume.member }.joined(separator: " and ")
            report(Self.edits, "\(names) share \(node.name) at the end")
        }
    }

    private func checkScaleDown(of name: String, to replicas: Int) {
        // A voter that has just come back may still count as failed, and go before a learner.
        guard let container = world.container(of: name), container.volume.isSound,
            let voter = servingVoter(in: container), let since = servingSince[name],
            world.stage.now - servedAt[name, default: 0] < 2_000_000, isLongAgo(since)
        else { return }
        let left = voter.roster.voters.count - 1
        guard left < replicas else { return }
        report(Self.edits, "\(name) is scaled down, which leaves \(left) of \(replicas) voters")
    }

    private func checkUpdate(of name: String, in record: ClusterRecord) {
        guard let rollout = record.rollout, let member = record.member(name), member.next == nil,
            let launch = member.launch, let container = world.container(of: name),
            container.volume.isSound, servingVoter(in: container) != nil,
            var pod = world.store.get(.pods, name), pod.isReady, !pod.isTerminating
        else { return }
        let old: ClusterSpec.Pod = launch.pod ?? ClusterSpec.Pod()
        let wanted = rollout.target.spec.pod
        guard wanted != old || rollout.program != launch.program else { return }
        pod["spec", "nodeSelector"] = .strings(wanted.nodeSelector)
        if wanted.antiAffinity == .preferred { pod["spec", "affinity"] = .null }
        let others = settledPods(beside: member, in: record)
        for node in world.nodesReaching(container.volume) {
            // The first nodes were there before any operator.
            let isKnown = node.changedAt == 0 || isLongAgo(node.changedAt)
            if !isKnown || world.fits(pod, on: node, among: others) { return }
        }
        report(Self.edits, "the update of \(name) begins, but no node can take its new Pod")
    }

    /// The Pods that have long run, and will stay. A successor and its predecessor may share a
    /// node, so they are left out for each other.
    private func settledPods(beside member: ClusterRecord.Member, in record: ClusterRecord)
        -> [Object]
    {
        record.staying.compactMap { (other: ClusterRecord.Member) -> Object? in
            guard other.name != member.name, other.name != member.predecessor,
                other.predecessor != member.name,
                let container = world.container(of: other.name), isLongAgo(container.startedAt),
                let pod = world.store.get(.pods, other.name), pod.uid == container.podUID,
                !pod.isTerminating
            else { return nil }
            return pod
        }
    }

    private func isLongAgo(_ time: Int) -> Bool { world.stage.now - time > Self.noticePeriod }
}
