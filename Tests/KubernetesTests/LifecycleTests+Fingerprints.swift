import Adapters
import ClusterModel
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
import Testing

/// A spec's JSON fields, and the fingerprints that the code of 0.5.0 computes for its Pods. With
/// other values, an upgrade of the operator would recreate the Pods.
private let fingerprints: [(fields: String, member: String, work: String)] = [
    (
        #""backup": {"store": {"pvc": {"claimName": "backups"}}}"#,
        "49e97d920b7059c0", "b508fd55b7d5cdeb"
    ),
    (
        #"""
        "backup": {"store": {"pvc": {"claimName": "backups"}}},
        "pod": {
          "labels": {"team": "a", "Tier": "b"},
          "annotations": {"example.com/note": "\"a\"\\/<&>\n\t\r\b\f\u007f\u2028é😀"},
          "resources": {"requests": {"cpu": 0.025}, "limits": {"cpu": 0.04, "memory": "1Gi"}},
          "nodeSelector": {"disk": "fast"},
          "tolerations": [{"operator": "Exists", "tolerationSeconds": 9007199254740993}],
          "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}},
          "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "rack"}],
          "priorityClassName": "high",
          "imagePullSecrets": [{"name": "registry"}],
          "securityContext": {},
          "containerSecurityContext": {"readOnlyRootFilesystem": false},
          "antiAffinity": "Preferred",
          "env": [{"name": "B", "value": "1"}, {"name": "A", "value": ""}],
          "envFrom": [{"configMapRef": {"name": "settings"}}],
          "volumes": [{"name": "extra", "emptyDir": {}}],
          "volumeMounts": [{"name": "extra", "mountPath": "/extra"}],
          "sidecars": [{"name": "proxy", "image": "proxy:1"}],
          "serviceAccountName": "members",
          "schedulerName": "packing",
          "runtimeClassName": "sandbox"
        }
        """#,
        "1c3d30485321f98e", "1bae26703318bb76"
    ),
    (
        """
        "image": "operator:1",
        "engine": {"type": "etcd", "etcd": {"version": "3.5.1", "image": "etcd:v3.5.1"}},
        "backup": {
          "store": {"azure": {"account": "account", "container": "backups"}},
          "secondary": {"store": {"pvc": {"claimName": "backups"}}},
          "encryption": {"keySecretRef": {"name": "keys", "key": "keys"}},
          "serviceAccountName": "backups"
        },
        "workPod": {"labels": {"job": "backup"}, "resources": {"limits": {"memory": "2Gi"}}}
        """,
        "5cfa6b4f069679f1", "ee6e427e07f16a9d"
    ),
]

extension LifecycleTests {
    @Test(arguments: fingerprints.indices)
    func `member and work Pods have the fingerprints that 0.5.0 gave them`(index: Int) async throws
    {
        let expected = fingerprints[index]
        let stored = JSON.encode(try record(expected.fields), pretty: false)
        let loaded = try JSON.decode(ClusterRecord.self, from: stored)
        server.put(.secrets, ["metadata": ["name": "keys"], "data": ["keys": "a2V5"]])
        await makeRuntime(makeRecords()).maintain(loaded)
        #expect(pod("db-0")?.annotations[MetadataKey.template] == expected.member)
        #expect(pod("db-work")?.annotations[MetadataKey.template] == expected.work)
    }
}
