import EtcdClient
import EtcdProto
import Foundation
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios, .kubeLab)
    func `the production sample spreads members, compacts, tests backups and restores`()
        async throws
    {
        let files = try TemporaryDirectory("etcd-operator-production")
        defer { files.remove() }
        try await S3Server.withMoto(on: Self.labAddress) { server in
            let manifest = try Self.productionSample(backingUpTo: server)
            try await ScenarioCluster.run("production", manifest: manifest, access: .secrets) {
                cluster in
                try await cluster.awaitThreeZones()
                let shop = ScenarioTenant(name: "shop", cluster: cluster, root: files.path)
                try await cluster.step("the user has only its prefix") {
                    try await shop.fetchCredentials()
                    try #require(try await shop.mayRead("/shop/"))
                    try #require(try await !shop.mayRead("/other/"))
                }
                try await cluster.step("back up and drill") {
                    try await cluster.awaitCondition("BackupHealthy")
                    try await cluster.awaitCondition("RestoreDrillPassed")
                }
                try await cluster.step("compact") { try await cluster.awaitCompaction() }

                let kept = cluster.writes
                try await cluster.plugin("backup create quickstart")
                try await cluster.restore(keeping: kept)
                try await cluster.awaitThreeZones()
                try #require(try await shop.mayRead("/shop/"))
                try #require(try await !shop.mayRead("/other/"))
            }
        }
    }

    /// The sample and its Secrets, with the scenarios' name, the mock's bucket and a short history.
    private static func productionSample(backingUpTo server: S3Server) throws -> String {
        let path = "\(repositoryRoot())/Manifests/kubernetes/samples/production.yaml"
        var sample = try String(contentsOfFile: path, encoding: .utf8)
        let edits = [
            (": production", ": quickstart"),
            ("retention: 1h", "retention: 30s"),
            ("bucket: etcd-backups", "bucket: \(S3Server.bucket)"),
            ("eu-west-1", "\(S3Server.region)\n        endpoint: \(server.endpoint)"),
        ]
        for (old, new) in edits {
            try #require(sample.contains(old))
            sample = sample.replacing(old, with: new)
        }
        return """
            apiVersion: v1
            kind: Secret
            metadata: {name: backup-s3}
            stringData:
              AWS_ACCESS_KEY_ID: "\(server.accessKey)"
              AWS_SECRET_ACCESS_KEY: "\(server.secretKey)"
            ---
            apiVersion: v1
            kind: Secret
            metadata: {name: backup-key}
            stringData: {backup.key: "\(Data(0..<32).base64EncodedString())"}
            ---
            \(sample)
            """
    }
}

extension ScenarioCluster {
    fileprivate func awaitThreeZones() async throws {
        try await pollKubernetes("the members are in three zones") {
            try await Set(get("{.status.members[*].zone}").split(separator: " ")).count == 3
        }
    }

    fileprivate func awaitCondition(_ type: String) async throws {
        try await namespace.kubectl("wait", "--for=condition=\(type)", "--timeout=3m", Self.object)
    }

    fileprivate func awaitCompaction() async throws {
        let client = try await ScenarioSecrets(in: namespace).client(in: namespace)
        defer { Task { await client.close() } }
        var request = RangeRequest()
        request.key = Data("key-1".utf8)
        request.revision = 1
        try await pollKubernetes("the first revision is compacted") {
            do {
                _ = try await client.range(request)
                return false
            } catch {
                guard "\(error)".contains("has been compacted") else { throw error }
                return true
            }
        }
    }
}
