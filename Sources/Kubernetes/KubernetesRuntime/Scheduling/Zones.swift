package import ClusterAPI
package import KubernetesAPI
import Synchronization

/// The zones that a cluster's members can run in.
package struct Zones: Hashable, Sendable {
    /// The zones with a node that takes new Pods now.
    package private(set) var count = 0
    /// Some zone has only nodes that are tainted for other work.
    package private(set) var hasBarred = false

    init() {}

    package init(of nodes: [Object], for pod: ClusterSpec.Pod) {
        let tolerations = pod.tolerations.map { Object($0) }
        var isOpen: [String: Bool] = [:]
        var inService: Set<String> = []
        for node in nodes where pod.nodeSelector.allSatisfy({ node.label($0.key) == $0.value }) {
            guard let zone = node.label(NodeView.zoneLabel) else { continue }
            let taints = node.taints(despite: tolerations)
            if taints.isEmpty { inService.insert(zone) }
            let isBarred = taints.contains { !$0.isPassingTaint }
            isOpen[zone] = isOpen[zone] == true || !isBarred
        }
        count = inService.count
        hasBarred = isOpen.values.contains(false)
    }
}

/// Shares the result among clusters until a node changes, since there may be thousands of both.
final class ZoneCache: Sendable {
    private let known = Mutex<[ClusterSpec.Pod: Zones]>([:])

    func zones(of nodes: @autoclosure () -> [Object], for pod: ClusterSpec.Pod) -> Zones {
        var key = ClusterSpec.Pod()
        (key.nodeSelector, key.tolerations) = (pod.nodeSelector, pod.tolerations)
        return known.withLock { known in
            if let found = known[key] { return found }
            let found = Zones(of: nodes(), for: key)
            known[key] = found
            return found
        }
    }

    func forget() { known.withLock { $0 = [:] } }
}
