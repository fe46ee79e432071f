import ClusterAPI
import KubernetesAPI
import KubernetesRuntime
import Testing

@Suite struct ZonesTests {
    private func node(in zone: String, pool: String = "a", taint: String? = nil) -> Object {
        var node: Object = [:]
        node["metadata", "labels"] = .strings(["topology.kubernetes.io/zone": zone, "pool": pool])
        if let taint { node["spec", "taints"] = [["key": .string(taint), "effect": "NoSchedule"]] }
        return node
    }

    @Test func `a zone counts only if one of its nodes could take the Pod now`() {
        var pod = ClusterSpec.Pod()
        let down = [node(in: "1"), node(in: "2", taint: "node.kubernetes.io/unreachable")]
        #expect(Zones(of: down, for: pod).count == 1 && !Zones(of: down, for: pod).hasBarred)

        let nodes = [node(in: "1"), node(in: "2", pool: "b"), node(in: "3", taint: "gpu")]
        #expect(Zones(of: nodes, for: pod).count == 2 && Zones(of: nodes, for: pod).hasBarred)
        let toleration: Object = ["key": "gpu", "operator": "Exists"]
        (pod.tolerations, pod.nodeSelector) = ([toleration.tree], ["pool": "a"])
        #expect(Zones(of: nodes, for: pod).count == 2 && !Zones(of: nodes, for: pod).hasBarred)
    }
}
