import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Testing

@Suite struct CopiedSecretsTests {
    private let copy = CredentialCopy(namespace: "shop", secret: "copy", user: "shop")

    private func secret(consent: String?) -> Object {
        var secret = Object.named("copy", in: "shop")
        secret["metadata", "labels", "team"] = "shop"
        if let consent {
            secret["metadata", "annotations", CredentialCopy.consentKey] = .string(consent)
        }
        return secret
    }

    @Test(arguments: [nil, "", "default/orders/cart", "default/other/shop", "other/orders/shop"])
    func `a Secret that does not name the user and its cluster gets nothing`(
        consent: String?
    ) async throws {
        let bench = try await SecurityBench()
        let store = CopiedSecrets(bench.runtime)
        #expect(try await !store.write(["password": "p"], to: copy))
        #expect(bench.secret("copy").isNull)
        bench.put(secret(consent: consent), as: "copy")
        #expect(try await !store.hasConsent(copy))
        #expect(try await !store.write(["password": "p"], to: copy))
        #expect(bench.secret("copy") == secret(consent: consent))
    }

    @Test func `a consenting Secret is filled and emptied, and keeps its metadata`() async throws {
        let bench = try await SecurityBench()
        let store = CopiedSecrets(bench.runtime)
        bench.put(secret(consent: "default/orders/shop"), as: "copy")
        #expect(try await store.write(["password": "p"], to: copy))
        #expect(bench.value("password", of: "copy") == "p")
        #expect(try await store.write([:], to: copy))
        let emptied = bench.secret("copy")
        #expect(emptied["data"].fields.isEmpty && emptied.labels == ["team": "shop"])
        #expect(emptied["metadata", "ownerReferences"].isNull)
    }

    @Test func `the NetworkPolicy admits a consenting namespace to the client port alone`() {
        var record = AgentFixture.record()
        func rules() -> [Object] {
            let objects = ClusterObjects(record, owner: [:])
            return objects.networkPolicy(operatorNamespace: "system")["spec", "ingress"].items
        }
        let before = rules()
        record.credentialCopies = [copy]
        let shop: Object = ["matchLabels": ["kubernetes.io/metadata.name": "shop"]]
        let rule: Object = [
            "from": [["namespaceSelector": shop]], "ports": [["protocol": "TCP", "port": 2379]],
        ]
        #expect(rules() == before + [rule])
    }

    @Test func `a mistake in an EtcdUser, or an unfinished list of them, empties no copy`() {
        var user = UserResource(metadata: Metadata(name: "shop"))
        (user.spec.secretName, user.spec.secretNamespaces) = ("copy", ["shop", "default"])
        #expect(user.copies == [copy])
        #expect(!DeclaredUsers([user], isComplete: true).isObsolete(copy))
        #expect(!DeclaredUsers([], isComplete: false).isObsolete(copy))
        #expect(DeclaredUsers([], isComplete: true).isObsolete(copy))
        user.spec.secretNamespaces = []
        #expect(DeclaredUsers([user], isComplete: true).isObsolete(copy))
        user.rejection = "a typo"
        #expect(!DeclaredUsers([user], isComplete: true).isObsolete(copy))
    }
}
