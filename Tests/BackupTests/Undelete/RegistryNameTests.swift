import BackupJobs
import Testing

@Suite struct RegistryNameTests {
    private var names: ResourceNames {
        var names = ResourceNames()
        names.add("certificates.cert-manager.io", names: ["Certificate", "cert"])
        names.add("services.knative.dev", names: ["Service", "ksvc"])
        names.add("prometheuses.monitoring.coreos.com", names: ["Prometheus"])
        names.add("clusters.a.example.com", names: ["Cluster"])
        names.add("clusters.b.example.com", names: ["Cluster"])
        return names
    }

    @Test(arguments: [
        ["ns", "shop", "namespaces/shop"], ["Service", "a/b", "services/specs/a/b"],
        ["crd", "a.example.com", "apiextensions.k8s.io/customresourcedefinitions/a.example.com"],
        [
            "crd.apiextensions.k8s.io", "a.b.c",
            "apiextensions.k8s.io/customresourcedefinitions/a.b.c",
        ],
        ["endpoints", "a/b", "services/endpoints/a/b"], ["ep", "a/b", "services/endpoints/a/b"],
        ["ingress", "a/b", "ingress/a/b"], ["ing", "a/b", "ingress/a/b"],
        ["ingress.networking.k8s.io", "a/b", "ingress/a/b"],
        ["ingresses.v1.networking.k8s.io", "a/b", "ingress/a/b"],
        ["node", "a", "minions/a"], ["no", "a", "minions/a"], ["sc", "a", "storageclasses/a"],
        ["networkpolicy", "a/b", "networkpolicies/a/b"], ["netpol", "a/b", "networkpolicies/a/b"],
        ["deploy.apps", "a/b", "deployments/a/b"],
        ["deployment.v1.apps", "a/b", "deployments/a/b"],
        ["clusterrole.rbac.authorization.k8s.io", "a:b", "clusterroles/a:b"],
        ["services.knative.dev", "a/b", "knative.dev/services/a/b"],
        ["ksvc", "a/b", "knative.dev/services/a/b"],
        ["cert", "a/b", "cert-manager.io/certificates/a/b"],
        ["Certificate.v1.cert-manager.io", "a/b", "cert-manager.io/certificates/a/b"],
        ["certificate.cert-manager", "a/b", "cert-manager.io/certificates/a/b"],
        ["prometheus", "a/b", "monitoring.coreos.com/prometheuses/a/b"],
        ["gateway.gateway.networking.k8s.io", "a/b", "gateway.networking.k8s.io/gateways/a/b"],
    ])
    func `a Kubernetes kind and name map to the object's etcd key`(words: [String]) throws {
        let parsed = try #require(RegistryKey(path: "/registry/" + words[2]))
        let keys = names.resources(named: words[0]).map {
            RegistryKey(resource: $0, name: words[1])
        }
        #expect(keys == [parsed])
        #expect(parsed.path == "/registry/" + words[2])
    }

    @Test func `a kind that two groups define names both resources`() {
        let both = ["clusters.a.example.com", "clusters.b.example.com"]
        #expect(names.resources(named: "cluster") == both)
    }

    @Test(arguments: ["", "shop/", "/a", "a/b/c"])
    func `a malformed resource name selects nothing to undelete`(name: String) {
        #expect(RegistryKey(resource: "secrets", name: name) == nil)
    }

    @Test(arguments: [
        "k8s:enc:aescbc:v1:key1", "k8s:enc:kms:v2:vault",
        "k8s:enc:aescbc:v1:aescbckey-2026-11-22T10:15:00Z",
    ])
    func `an encryption prefix ends with the key's name`(prefix: String) {
        for ciphertext in ["x", "a:b:c:d:e"] {
            #expect(RegistryObject.encryption(of: Array("\(prefix):\(ciphertext)".utf8)) == prefix)
        }
    }
}
