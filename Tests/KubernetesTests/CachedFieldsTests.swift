import KubernetesAPI
import KubernetesRuntime
import Testing

@Suite struct CachedFieldsTests {
    @Test func `a cached Node keeps the fields that the operator uses, and drops heartbeat times`()
        throws
    {
        let text = """
            {"metadata": {"name": "n", "resourceVersion": "unused"},
             "spec": {"unschedulable": true, "podCIDR": "unused",
               "taints": [{"key": "node.kubernetes.io/out-of-service"}]},
             "status": {"images": ["unused"], "conditions": [{"type": "unused"},
               {"type": "Ready", "status": "True", "lastHeartbeatTime": "unused"}]}}
            """
        let node = try Object(json: Array(text.utf8))
        #expect(NodeView(NodeView.reduce(node)) == NodeView(node))
        #expect(!NodeView.reduce(node).json.contains("unused"))
    }

    @Test func `a cached Pod keeps only the fields that the operator uses`() throws {
        let text = """
            {"metadata": {"name": "db-0", "uid": "u", "labels": {"a": "b"},
               "annotations": {"c": "d"}, "ownerReferences": [{"name": "db"}],
               "creationTimestamp": "2026-01-01T00:00:00Z",
               "deletionTimestamp": "2026-01-02T00:00:00Z"},
             "spec": {"nodeName": "n", "hostname": "unused",
               "containers": [{"name": "unused"},
                 {"name": "member", "image": "i", "args": ["unused"]}],
               "volumes": [{"name": "unused"},
                 {"name": "data", "persistentVolumeClaim": {"claimName": "c"}}],
               "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution":
                 [{"labelSelector": {"matchLabels": {"etcd-operator.dev/incarnation": "1"}}}]}}},
             "status": {"phase": "Running", "podIP": "10.0.0.1", "message": "m",
               "conditions": [{"type": "unused"}, {"type": "Ready", "status": "True"},
                 {"type": "PodScheduled", "message": "no node"}],
               "containerStatuses": [{"name": "member", "restartCount": 2, "imageID": "unused",
                 "state": {"running": {}}, "lastState": {"terminated": {"exitCode": 137}}}],
               "initContainerStatuses": [{"name": "i", "state": {"waiting": {"reason": "r"}}}]}}
            """
        let pod = try Object(json: Array(text.utf8))
        #expect(PodView(PodView.reduce(pod)) == PodView(pod))
        #expect(!PodView.reduce(pod).json.contains("unused"))
    }
}
