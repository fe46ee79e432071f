import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
import Testing

@Suite struct UserSecretsTests {
    private func served(_ spec: Object) -> UserResource {
        let metadata: Object = ["name": "shop-dr", "namespace": "default", "uid": "u1"]
        return UserResource(served: ["metadata": metadata, "spec": spec])
    }

    @Test func `the username is still read from an EtcdUser whose spec is invalid`() {
        let user = served(["cluster": "orders", "username": "shop", "softLimit": "much"])
        #expect(user.rejection != nil)
        #expect(user.name == "shop")
    }

    @Test func `a Secret key alias must be a new name for one of the standard keys`() {
        func rejection(_ aliases: Object) -> String? {
            served(["cluster": "orders", "secretKeyAliases": aliases]).rejection
        }
        #expect(rejection(["etcd-client.crt": "tls.crt", "USER": "username"]) == nil)
        #expect(rejection(["tls.crt": "ca.crt"])?.contains("map a new name to one of") == true)
        #expect(rejection(["key": "ca.key"])?.contains("map a new name to one of") == true)
    }

    @Test
    func `an EtcdUser's Secret takes its name and owner from the resource, not the username`()
        async throws
    {
        let bench = try await SecurityBench()
        await bench.runtime.maintain(bench.record)
        let secrets = UserSecrets(bench.runtime)
        for username in ["shop", "cart"] {
            let user = served(["cluster": "orders", "username": .string(username)])
            try await secrets.save(UserCredentials(files: ["username": username]), of: user)
            #expect(bench.value("username", of: "shop-dr-etcd") == username)
        }
        let secret = bench.secret("shop-dr-etcd")
        #expect(secret.labels["etcd-operator.dev/user"] == "shop-dr")
        let owner = try #require(secret["metadata", "ownerReferences"].items.first)
        #expect(owner["name"].stringValue == "shop-dr")
    }

    @Test
    func `an EtcdUser's status names its Secret once it exists, even before Ready`() async throws {
        let bench = try await SecurityBench()
        await bench.runtime.maintain(bench.record)
        let secrets = UserSecrets(bench.runtime)
        var user = served(["cluster": "orders"])
        var status = UserStatus()
        status.setReady(false, reason: "NotServing", "a standby", at: SecurityBench.now)
        user.status = status
        func published() -> String? {
            bench.server.object("etcdusers/shop-dr")["status", "secretName"].stringValue
        }
        try await secrets.publish([user])
        #expect(published() == nil)
        try await secrets.save(UserCredentials(files: ["username": "shop-dr"]), of: user)
        try await secrets.publish([user])
        #expect(published() == "shop-dr-etcd")
    }

    @Test
    func `an EtcdUser's password survives the renaming or deletion of its Secret`() async throws {
        let bench = try await SecurityBench()
        await bench.runtime.maintain(bench.record)
        let secrets = UserSecrets(bench.runtime)
        let credentials = UserCredentials(files: ["password": "kept"])
        try await secrets.save(credentials, of: served(["cluster": "orders", "secretName": "one"]))
        let renamed = served(["cluster": "orders", "secretName": "two"])
        let found = try await secrets.credentials(of: renamed)
        #expect(found?.files == credentials.files && found?.needsSaving == true)
        try await secrets.save(credentials, of: renamed)
        #expect(bench.secret("one").isNull && bench.value("password", of: "two") == "kept")
        #expect(try await secrets.credentials(of: renamed) == credentials)
        bench.put(nil, as: "two")
        #expect(try await secrets.credentials(of: renamed) == found)
    }

    @Test func `new labels and annotations reach an existing Secret`() async throws {
        let bench = try await SecurityBench()
        await bench.runtime.maintain(bench.record)
        let secrets = UserSecrets(bench.runtime)
        let credentials = UserCredentials(files: ["password": "kept"])
        try await secrets.save(credentials, of: served(["cluster": "orders"]))
        let user = served(["cluster": "orders", "secretAnnotations": ["mirror": "yes"]])
        #expect(try await secrets.credentials(of: user)?.needsSaving == true)
        try await secrets.save(credentials, of: user)
        #expect(bench.secret("shop-dr-etcd").annotations["mirror"] == "yes")
        #expect(try await secrets.credentials(of: user) == credentials)
    }
}
