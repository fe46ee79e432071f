import ClusterAPI
import ClusterModel
import SimulationKit

/// Checks that a healthy cluster does not roll back or replace a Pod whose node or volume is late.
extension KubernetesChecker {
    func checkPatience(of plan: Plan) {
        guard let record = world.record else { return }
        for step in plan.steps {
            switch step {
            case .rollBack(let name, _) where record.rollout?.halted == nil:
                let isWanted = record.member(name).map { !record.hasOutdatedConfig($0) } == true
                guard isWanted, record.rollout?.target.spec == record.accepted.spec,
                    plan.reason.contains(KubernetesWorld.noRoom), hasJustServed(name)
                else { continue }
                report(Self.patience, "\(name) was rolled back while it waited for a node")
            case .markForRemoval(let name, let departure):
                guard departure.why.hasSuffix(Cue.podIsStarting.rawValue), hasJustServed(name)
                else {
                    continue
                }
                report(Self.patience, "\(name) was replaced while it waited for its volume")
            default: continue
            }
        }
    }

    /// Whether the member was serving within the timeout, and the others have served throughout.
    private func hasJustServed(_ name: String) -> Bool {
        guard let served = servedAt[name] else { return false }
        let others = servedAt.filter { $0.key != name && world.stage.now - $0.value < 2_000_000 }
        let isCalm = world.record?.voters.count == others.count + 1 && others.count > 1
        return isCalm && world.nodes.allSatisfy { $0.state == .up }
            && others.keys.allSatisfy { servingSince[$0, default: 0] < served }
            && world.stage.now - served < (SimulatedUser.nodeTimeout - 10) * 1_000_000
    }

    func memberServes(_ name: String) {
        let now = world.stage.now
        if now - servedAt[name, default: 0] > 2_000_000 { servingSince[name] = now }
        servedAt[name] = now
    }

    /// An exit is a break in service however short it is, because the operator can see it at once.
    func memberExited(_ name: String) {
        servingSince[name] = world.stage.now
    }
}
