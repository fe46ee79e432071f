import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.timeLimit(.minutes(5)))
    struct ApplyTests {
        @Test
        func `the apply, wait and delete commands create, wait for and remove a cluster`()
            async throws
        {
            let cluster = try RunningCluster(spec: "# no clusters yet\n", inFolder: true)
            let path = cluster.folder.path + "/k.yaml"
            let port = RunningCluster.nextPort()
            func apply(tier: String) async throws -> String {
                let text = """
                    apiVersion: etcd-operator.dev/v1alpha1
                    kind: EtcdCluster
                    metadata: { name: k, labels: { tier: \(tier) } }
                    spec: { replicas: 1, network: { basePort: \(port) } }
                    """
                try Data(text.utf8).write(to: URL(fileURLWithPath: path))
                let outcome = try await cluster.operatorCommand("apply", "-f", path)
                return outcome.status == 0 ? outcome.output : outcome.errors
            }
            let name = "etcdcluster.etcd-operator.dev/k"
            var first = ""
            try await eventually("the operator accepts a manifest") {
                first = try await apply(tier: "test")
                return first.hasPrefix(name)
            }
            #expect(first == "\(name) created\n")
            #expect(try await apply(tier: "test") == "\(name) unchanged\n")
            #expect(try await apply(tier: "live") == "\(name) configured\n")

            let condition = "--for=condition=Ready"
            let ready = try await cluster.operatorCommand(
                "wait",
                condition,
                "ec",
                "-l",
                "tier=live"
            )
            #expect(ready.output == "\(name) condition met\n", "\(ready.errors)")
            let late = try await cluster.operatorCommand("wait", "--for=delete", "k", "--timeout=0")
            #expect(late.status == 1, "\(late.errors)")
            let dry = try await cluster.operatorCommand("apply", "--dry-run", "-f", path)
            #expect(dry.output == "\(name) unchanged (dry run)\n", "\(dry.errors)")

            let deleted = try await cluster.operatorCommand("delete", "-f", path)
            #expect(deleted.status == 0, "\(deleted.errors)")
            #expect(cluster.members().isEmpty)
            #expect(fileNames(in: cluster.stateDirectory + "/trash").count == 1)
            #expect(fileNames(in: cluster.folder.path + "/specs") == ["cluster.yaml"])
            let gone = try await cluster.operatorCommand("wait", "--for=delete", "ec/k")
            #expect(gone.status == 0, "\(gone.errors)")
            await cluster.stop()
        }
    }
}
