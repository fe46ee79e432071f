import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// Checks that evictions and the operator's steps together leave a quorum. Failed members do not
/// count as disrupted, because neither the PDB nor the operator learns of a failure at once.
extension KubernetesChecker {
    func excuseDisruptions(for micros: Int) {
        excusedUntil = max(excusedUntil, world.stage.now + micros)
    }

    /// - Parameter isCovered: Whether the PDB selects the Pod.
    func podEvicted(_ pod: Object, isCovered: Bool) {
        guard let container = container(of: pod), let voter = servingVoter(in: container)
        else { return }
        guard isCovered else { return world.stage.count(.uncoveredVoterEvicted) }
        disrupt(voter.id, of: voter.roster, how: "evicted")
    }

    func operatorDeleted(pod: Object) {
        if let container = container(of: pod) { operatorStopped(container) }
    }

    /// A recovery stops all members, and a cluster of one or two restarts in place.
    func operatorStopped(_ container: Container) {
        guard let voter = servingVoter(in: container), voter.roster.voters.count > 2,
            let record = world.record, record.activity.recovery == nil
        else { return }
        checkLeftService(container)
        disrupt(voter.id, of: voter.roster, how: "stopped by the operator")
    }

    func operatorRemoves(_ member: SimulatedMembership.Member, from roster: SimulatedMembership) {
        checkRemoval(ofOriginal: member)
        guard !member.isLearner, disrupted[member.id] == nil,
            let container = world.container(of: member.name), servingVoter(in: container) != nil
        else { return }
        checkLeftService(container)
        let remaining = roster.voters.filter { $0.id != member.id }
        checkQuorum(of: remaining, after: "\(member.name) was removed")
    }

    private func checkLeftService(_ container: Container) {
        func isReady(_ container: Container) -> Bool {
            !container.isOriginal
                && world.store.get(.pods, container.volume.member)?.isReady == true
        }
        if container.isOriginal { return }
        guard isReady(container) else { return world.stage.count(.leftServiceFirst) }
        // Other faults can make a Pod's readiness stale, or exhaust the operator's bounded wait.
        let planned: [Fault] = [.settings, .replacement]
        let isCalm = Fault.allCases.allSatisfy {
            planned.contains($0) || world.stage.faultCounts[$0] == 0
        }
        let hasAlternative = world.containers.contains { (other: Container) -> Bool in
            guard other !== container, let since = other.memberProcess?.since else { return false }
            return isReady(other) && world.stage.now - since > 20_000_000
        }
        guard isCalm, hasAlternative else { return }
        report(Self.service, "\(container.volume.member) was taken out while its Pod was ready")
    }

    private func container(of pod: Object) -> Container? {
        let uid = pod.uid
        return world.containers.first { $0.podUID == uid }
    }

    /// The member's ID and its leader's member list, if the member is a voter that serves.
    func servingVoter(in container: Container) -> (id: UInt64, roster: SimulatedMembership)? {
        guard container.node.state == .up, let replica = container.memberProcess?.replica,
            container.memberProcess?.harmedProbe == nil,
            let leader = world.leader(ofServingVoter: replica)
        else { return nil }
        return (id: replica.id, roster: leader.roster)
    }

    private func disrupt(_ id: UInt64, of roster: SimulatedMembership, how: String) {
        guard disrupted[id] == nil, let member = roster.member(id) else { return }
        disrupted[id] = "\(how) at \(world.stage.now / 1_000_000)s"
        checkQuorum(of: roster.voters, after: "\(member.name) was \(how)")
    }

    private func checkQuorum(of voters: [SimulatedMembership.Member], after event: String) {
        let out = voters.compactMap { voter in disrupted[voter.id].map { "\(voter.name) \($0)" } }
        let left = voters.count - out.count
        guard left <= voters.count / 2, world.stage.now >= excusedUntil else { return }
        let causes = out.joined(separator: ", ")
        report(Self.quorum, "\(event), leaving \(left) of \(voters.count) voters (\(causes))")
    }
}
