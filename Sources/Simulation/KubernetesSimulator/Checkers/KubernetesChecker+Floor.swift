import ClusterModel
import SimulationKit

extension KubernetesChecker {
    func checkFloor(in plan: Plan, _ seen: Observation, refusing: Set<String>) {
        guard seen.members.contains(where: { $0.isRunning && refusing.contains($0.name) }),
            seen.record.known?.activity.recovery == nil
        else { return }
        for step in plan.steps {
            switch step {
            case .renewPod: world.stage.count(.podRenewedBelowFloor)
            case .start, .resetFailedStart, .setPlannedStop: continue
            default: report(Self.floor, "the operator plans to \(step)")
            }
        }
    }
}
