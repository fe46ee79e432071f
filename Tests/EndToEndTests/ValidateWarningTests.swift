import Foundation
import TestKit
import Testing

@Suite(.timeLimit(.minutes(2))) struct ValidateWarningTests {
    @Test func `validate warns of a missing binary and shared ports, and exits with 0`()
        async throws
    {
        let folder = try TemporaryDirectory("etcd-operator-validate")
        defer { folder.remove() }
        let specs = [
            "a": "network: {basePort: 4000}, engine: {type: etcd, etcd: {binary: bin/etcd}}",
            "b": "network: {basePort: 4010}",
        ]
        for (name, spec) in specs {
            let text = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: \(name)}
                spec: {\(spec)}
                """
            try Data(text.utf8).write(to: URL(fileURLWithPath: "\(folder.path)/\(name).yaml"))
        }
        let program = "\(builtPrograms())/etcd-operator"
        let outcome = try await Program.run(program, ["validate", folder.path])
        #expect(outcome.status == 0)
        #expect(outcome.errors.contains("warning: spec.engine.etcd.binary: "))
        #expect(outcome.errors.contains("warning: spec.network.basePort: ports "))
        #expect(outcome.output.hasSuffix("0 errors, 2 warnings\n"))
    }
}
