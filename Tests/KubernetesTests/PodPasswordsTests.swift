import Adapters
import ClusterAPI
import ClusterModel
import Controller
import EtcdClient
import KubernetesAPI
import KubernetesRuntime
import Testing

@Suite struct PodPasswordsTests {
    private func reference(_ name: String) -> ClusterSpec.Backup.SecretRef {
        var reference = ClusterSpec.Backup.SecretRef()
        reference.name = name
        reference.key = "key"
        return reference
    }

    private func login(_ bench: SecurityBench) throws -> EtcdUser? {
        try bench.runtime.access.user?()
    }

    /// Saves the passwords, as the step that enables authentication does.
    @discardableResult
    private func enable(_ bench: inout SecurityBench) async throws -> [Account] {
        bench.record.accepted.spec.auth.enabled = true
        await bench.runtime.maintain(bench.record)
        let saved = try await PodPasswords(bench.runtime).save(for: bench.record.accepted.spec.auth)
        await bench.runtime.maintain(bench.record)
        return saved
    }

    @Test
    func `the root Secret holds a generated password until the spec references another one`()
        async throws
    {
        var bench = try await SecurityBench()
        let generated = try await enable(&bench)
        #expect(bench.value("password", of: "orders-root") == generated[0].password)
        let keys: [String] = bench.secret("orders-root")["data"].fields.keys.sorted()
        #expect(keys == ["password", "username"])
        #expect(try login(bench) == EtcdUser(generated[1]))

        bench.putSecret("mine", ["key": "chosen\n"])
        bench.record.accepted.spec.auth.rootPassword.secretKeyRef = reference("mine")
        try await enable(&bench)
        #expect(bench.value("password", of: "orders-root") == "chosen")
        #expect(try login(bench) == EtcdUser(generated[1]))
    }

    @Test
    func `the operator keeps its etcd credentials after auth is removed from the spec`()
        async throws
    {
        var bench = try await SecurityBench()
        let saved = try await enable(&bench)
        bench.record.accepted.spec = ClusterSpec()
        let next = try await SecurityBench(after: bench)
        await next.runtime.maintain(next.record)
        #expect(try login(next) == nil)
        await next.runtime.maintain(next.record)
        #expect(try login(next) == EtcdUser(saved[1]))
    }

    @Test
    func `if the operator's password Secret is lost, the spec can point it to the root Secret`()
        async throws
    {
        var bench = try await SecurityBench()
        let saved = try await enable(&bench)
        bench.put(nil, as: "orders-auth")
        var next = try await SecurityBench(after: bench)
        var copy = reference("orders-root")
        copy.key = "password"
        next.record.accepted.spec.auth.rootPassword.secretKeyRef = copy
        await next.runtime.maintain(next.record)
        let auth = next.record.accepted.spec.auth
        let accounts = try await PodPasswords(next.runtime).accounts(for: auth)
        #expect(accounts == Accounts(known: [saved[0]], areSaved: false))
    }

    @Test func `the operator reloads its credentials Secret, and ignores a malformed update`()
        async throws
    {
        var bench = try await SecurityBench()
        bench.record.accepted.spec.auth.credentialsSecretRef = reference("user")
        for (text, expected) in [
            ("admin:one", "one"), ("admin:two\n", "two"), ("swordfish", "two"),
        ] {
            bench.putSecret("user", ["key": text])
            bench.server.advance(60)
            await bench.runtime.maintain(bench.record)
            #expect(try login(bench)?.password == expected)
        }
        var problem = ""
        do throws(OperatorError) {
            _ = try await PodPasswords(bench.runtime).accounts(for: bench.record.accepted.spec.auth)
        } catch {
            problem = error.description
        }
        #expect(problem.contains("Secret user must hold one line"))
        #expect(!problem.contains("swordfish"))
    }
}
