import Foundation
import TestKit
import Testing

@Suite(.timeLimit(.minutes(2))) struct ConvertCommandTests {
    private static let cluster = """
        apiVersion: etcd.aenix.io/v1alpha1
        kind: EtcdCluster
        metadata: { name: tenant }
        spec: { replicas: 5, security: { enableAuth: true } }
        """

    private func convert(_ documents: String...) async throws -> Program.Outcome {
        let script = #"printf '%s\n' "$1" | "$0" convert -f -"#
        let input = documents.joined(separator: "\n---\n")
        return try await Program.run(
            "/bin/sh",
            ["-c", script, "\(builtPrograms())/etcd-operator", input]
        )
    }

    @Test
    func `convert skips unrelated kinds, keeps authentication and states the TLS mode`()
        async throws
    {
        let outcome = try await convert(Self.cluster, "apiVersion: v1\nkind: Secret")
        #expect(outcome.status == 0, "\(outcome.errors)")
        #expect(outcome.output.contains("replicas: 5"))
        #expect(outcome.errors.contains("skipped: kind \"Secret\""))
        #expect(outcome.output.contains("mode: Disabled"))
        #expect(outcome.output.contains("enabled: true"))
    }

    @Test func `convert rejects two clusters with the same name`() async throws {
        let outcome = try await convert(Self.cluster, Self.cluster)
        #expect(outcome.status == 1)
        #expect(outcome.output.isEmpty)
        #expect(outcome.errors.contains("default/tenant is also declared"))
    }
}
