import AgentProtocol
import ClusterModel
import SimulationKit

extension KubernetesChecker {
    /// An agent below the floor would build a seed with old leases and users, and its member would
    /// skip authentication while it joins.
    func operatorOrders(_ order: MemberCommand, of container: Container) {
        let name = container.volume.member
        switch order {
        case .seed where container.isBelowFloor:
            report(Self.floor, "\(name) is told to build a seed")
        case .start where world.record?.member(name)?.isVoter == false:
            if container.isBelowFloor {
                if container.volume.readLog() == nil {
                    report(Self.floor, "\(name) is told to join")
                }
            } else if world.containers.contains(where: \.isBelowFloor) {
                world.stage.count(.joinedAboveFloor)
            }
        default: return
        }
    }
}
