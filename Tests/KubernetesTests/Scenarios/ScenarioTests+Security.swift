import EtcdClient
import EtcdProto
import Foundation
import GRPC
import NIOCore
import TestKit
import Testing

extension ScenarioTests {
    /// The change of peer URLs needs a fourth node.
    @Test(.gateScenarios) func `a running cluster is secured, rotated, healed and restored`()
        async throws
    {
        try await ScenarioCluster.run("secure", access: .both) { cluster in
            try await cluster.step("turn on TLS and authentication") {
                let old = try await cluster.pods()
                try await cluster.patch(
                    #"{"tls":{"mode":"Auto","caGracePeriod":"5s"},"auth":{"enabled":true}}"#
                )
                try await cluster.waitUntilSecured()
                try await cluster.waitUntilReady(without: old)
            }
            try await cluster.step("rotate the CAs") { try await cluster.rotateCAs() }
            try await cluster.step("delete a PVC and its Pod") {
                let victims = Array(try await cluster.followers().prefix(1))
                try await replaceVolumes(of: victims, in: cluster)
            }
            try await cluster.restore(keeping: cluster.backUpToClaim())
        }
    }

    @Test(.allScenarios) func `the secure sample runs upstream etcd`() async throws {
        let image = try #require(environment("E2E_ETCD_IMAGE"))
        let path = "\(repositoryRoot())/Manifests/kubernetes/samples/secure.yaml"
        let sample = try String(contentsOfFile: path, encoding: .utf8)
        let engine = "  engine: {type: etcd, etcd: {image: \"\(image)\", version: \"3.5\"}}\n"
        let manifest = sample.replacingOccurrences(of: "name: secure", with: "name: quickstart")
        try await ScenarioCluster.run(
            "secure-etcd",
            manifest: manifest + engine,
            access: .secrets
        ) { cluster in
            try await cluster.step("refuse other clients") { try await cluster.waitUntilSecured() }
            try await cluster.step("delete the leader's Pod") { try await deleteLeader(cluster) }
            try await cluster.restore(keeping: cluster.backUpToClaim())
        }
    }
}

extension ScenarioCluster {
    /// Several rollouts.
    private static let longWait = Duration.seconds(600)

    /// Waits until a certificate alone is refused, then checks that plaintext is too.
    fileprivate func waitUntilSecured() async throws {
        try await pollKubernetes("the Service is https", within: Self.longWait) {
            let template = "{.spec.ports[0].appProtocol}"
            return try await namespace.get("service/quickstart", template) == "https"
        }
        try await pollKubernetes("a client without a password is denied") {
            var secrets = try await ScenarioSecrets(in: namespace)
            secrets.root = nil
            return await refusal(of: secrets)?.code == .permissionDenied
        }
        try await waitUntilReady()
        let plaintext = await refusal(of: ScenarioSecrets())
        guard plaintext?.code == .unavailable || plaintext?.code == .deadlineExceeded else {
            throw ScenarioFailure("a member responded to a plaintext client")
        }
    }

    /// Why a write fails; nil if it succeeds.
    private func refusal(of secrets: ScenarioSecrets) async -> GRPCStatus? {
        let client = secrets.client(in: namespace)
        defer { Task { await client.close() } }
        var request = PutRequest()
        request.key = Data("probe".utf8)
        do throws(EtcdClientError) {
            _ = try await client.put(request, timeout: .seconds(2))
            return nil
        } catch {
            return error.status
        }
    }

    fileprivate func rotateCAs() async throws {
        guard let old = try await ScenarioSecrets(in: namespace).authorities else {
            throw ScenarioFailure("the cluster has no client Secret")
        }
        try await patch(#"{"tls":{"rotateCA":"1"}}"#)
        try await pollKubernetes("the old CA is dropped", within: Self.longWait) {
            // The writer reads its certificate once, so the rotation waits for it.
            let named = try await get("{.status.tls.clients[*].name}")
            if named == "etcd-operator:application" { writer.restart() }
            let current = try await ScenarioSecrets(in: namespace).authorities
            guard let current, !current.contains(old) else { return false }
            return try await get("{.status.tls.rotation}") == ""
        }
        try await waitUntilReady()
    }

    /// Returns the number of writes that the backup must hold.
    func backUpToClaim() async throws -> Int {
        let kept = writes
        try await step("back up") {
            try await namespace.apply(
                """
                apiVersion: v1
                kind: PersistentVolumeClaim
                metadata: {name: backups}
                spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
                ---
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdBackup
                metadata: {name: first}
                spec: {cluster: quickstart}
                """
            )
            try await patch(
                """
                {"backup":{"schedule":"","continuous":{"enabled":false},\
                "store":{"pvc":{"claimName":"backups"}}}}
                """
            )
            try await pollKubernetes("the EtcdBackup is taken") {
                try await namespace.get("etcdbackup/first", "{.status.phase}") == "Taken"
            }
        }
        return kept
    }

    /// Restores the latest backup. The restored cluster must refuse other clients too.
    func restore(keeping kept: Int) async throws {
        try await step("restore", keeping: kept) {
            try await patch(#"{"restore":{"id":"undo","from":{"backup":"latest"}}}"#)
            try await pollKubernetes("the cluster is in incarnation 2") {
                try await get("{.status.incarnation}") == "2"
            }
            try await waitUntilSecured()
        }
    }
}
