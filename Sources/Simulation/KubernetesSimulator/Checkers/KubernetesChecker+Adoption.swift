import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// Checks that an adoption keeps the cluster reachable for clients, and that the StatefulSet cannot
/// bring a removed member back.
extension KubernetesChecker {
    private var clientService: Object {
        world.store.get(.services, SimulatedStatefulSet.name) ?? .null
    }

    private var servesNewMembers: Bool {
        let selector = clientService["spec", "selector"].stringFields
        let pods = world.store.all(.pods).filter { $0.has(selector) }
        let target = clientService["spec", "ports"].items.first?["targetPort"]
        return selector["etcd-operator.dev/uid"] != nil && target != "etcd"
            && !pods.contains { $0.has(SimulatedStatefulSet.labels) }
    }

    func operatorScaled(_ statefulSet: SimulatedStatefulSet) {
        if !servesNewMembers {
            report(Self.adoption, "a Pod is retired, but the Service has not moved")
        }
        let name = "\(SimulatedStatefulSet.name)-\(statefulSet.replicas)"
        if let container = world.container(of: name) { operatorStopped(container) }
    }

    func checkRemoval(ofOriginal member: SimulatedMembership.Member) {
        for name in world.statefulSet?.podNames ?? []
        where SimulatedStatefulSet.peerURL(of: name) == member.url {
            // `removeUnstartedMembers` may remove one that added itself and then failed.
            guard !member.name.isEmpty, world.store.get(.pods, name) != nil else { continue }
            report(Self.adoption, "\(name) is removed while its Pod exists")
        }
    }

    func checkEnd(ofAdoption statefulSet: SimulatedStatefulSet, isCanceled: Bool) {
        world.stage.count(isCanceled ? .adoptionCanceled : .adoptionCompleted)
        let hasAliases = !world.store.all(.endpointSlices).isEmpty
        if isCanceled {
            let isAsBefore =
                clientService["spec"] == SimulatedStatefulSet.serviceSpec
                && clientService.annotations.isEmpty && statefulSet.replicas == statefulSet.size
            if !isAsBefore || hasAliases { report(Self.adoption, "the release is not as it was") }
        } else if !servesNewMembers || !hasAliases {
            report(Self.adoption, "the original names do not lead to the new members")
        }
        for name in statefulSet.podNames where world.volume(of: name)?.isDestroyed != false {
            report(Self.adoption, "the PVC of \(name) is gone")
        }
    }
}
