import ClusterAPI
import ClusterModel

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

    /// `--stop-on-exit`. Unlike `down`, it waits for no pause, restore or adoption to end: the next
    /// operator continues those.
    func stopForExit(_ findings: inout Findings) -> [Proposal] {
        guard seen.isOperatorExiting else { return [] }
        let canSave = permits(.shutdown) && record.activity.recovery == nil
        if canSave, record.desired == .down || spec.replicas == 0 { return stop(&findings) }
        if !canSave, spec.backup.isAutomatic, members.contains(where: \.isStoppable) {
            let cause = spec.paused ? "paused" : "being adopted, restored or recovered"
            let message = "the last writes may not be backed up: the cluster is \(cause)"
            findings.note(.advice, .lastWritesUnsaved, message)
        }
        let why = "the operator is exiting with --stop-on-exit"
        let next =
            canSave ? saveAndStopAll(because: why, .stopping) : stopAll(because: why, .stopping)
        let rest = "--stop-on-exit stopped the members, which wait for an operator to start them"
        return [next ?? Proposal(Plan(reason: rest, phase: .stopped, recheckAfter: .seconds(10)))]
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
            if let old = membersInOldPods.first(where: { !isLeader($0) }) ?? membersInOldPods.first
            {
                return .act(.renewPod(member: old.name), because: reason, phase)
            }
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
