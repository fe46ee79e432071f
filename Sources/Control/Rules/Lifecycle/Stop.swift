import ClusterAPI
import Planning

extension ClusterView {
    /// `down` and `replicas: 0`.
    func stop(_ findings: inout Findings) -> [Proposal] {
        let why: String
        if record.desired == .down {
            why =
                "the cluster was stopped with `etcd-operator down`; `etcd-operator up` starts it "
                + "again"
        } else if spec.replicas > 0 {
            return withdrawStop()
        } else if !permits(.shutdown) {
            let message =
                "cannot scale to 0 during adoption: the operator cannot stop the cluster's "
                + "original members"
            findings.note(.unmet, .adopting, message)
            return []
        } else {
            why = "spec.replicas is 0; the data is kept"
        }
        let phase: Plan.Phase = record.desired == .down ? .stopped : .hibernated
        let stopped = Plan(reason: why, phase: phase, recheckAfter: .seconds(10))
        return [saveAndStopAll(because: why, .stopping) ?? Proposal(stopped)]
    }

    /// The next step toward a cluster whose data no process uses; nil once that holds. The leader
    /// stops last, or it would first try to transfer leadership to a stopping follower.
    ///
    /// - Parameter refusedPhase: The phase while a foreign process holds data, if not `phase`.
    func stopAll(
        because reason: String,
        _ phase: Plan.Phase,
        refusedPhase: Plan.Phase? = nil
    ) -> Proposal? {
        let running = members.filter(\.isStoppable)
        if running.isEmpty {
            // An unreachable member may still be running.
            if let member = members.first(where: { $0.observed.process == .unreachable }) {
                return awaitReachable(member).during(phase)
            }
            return dataInUse.map { .refuse(.foreignProcess, because: $0, refusedPhase ?? phase) }
        }
        // Without a quorum no member is healthy, but each still names its last leader.
        let leader = running.lazy.compactMap(\.probe.leaderID).first
        let followers = running.filter { leader == nil || $0.id != leader }
        let next = followers.isEmpty ? running : followers
        return .act(.stop(members: next.map(\.name)), because: reason, phase)
    }
}
