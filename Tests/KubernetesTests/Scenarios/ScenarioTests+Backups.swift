import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TestKit
import Testing

extension ScenarioTests {
    /// The address of the bridge that .ci/kube-lab creates. The tests run in its network.
    static let labAddress = "10.200.0.1"

    /// Every write before the restore's target, or before the last flush, must survive.
    @Test(.gateScenarios, .kubeLab)
    func `continuous backups to S3 restore a point in time, and after a total loss`() async throws {
        try await S3Server.withMoto(on: Self.labAddress) { server in
            try await ScenarioCluster.run("s3", access: .secrets) { cluster in
                try await cluster.step("take an EtcdBackup") {
                    try await cluster.backUp(to: server)
                }
                try await cluster.step("the API server accepts a restore to a revision") {
                    let restore = #"{"id":"a","from":{"backup":"latest"},"to":{"revision":42}}"#
                    let patch = #"-p={"spec":{"restore":\#(restore)}}"#
                    try await cluster.namespace.kubectl(
                        "patch",
                        ScenarioCluster.object,
                        "--type=merge",
                        "--dry-run=server",
                        patch
                    )
                }
                let beforeTarget = cluster.writes
                try await cluster.putAndAwaitLog("before")
                try await Task.sleep(for: .seconds(3))
                let time = ISO8601DateFormatter().string(from: Date())
                try await Task.sleep(for: .seconds(3))
                try await cluster.putAndAwaitLog("after")
                let target = #"{"time":"\#(time)"}"#
                let restore = #"{"id":"undo","from":{"backup":"latest"},"to":\#(target)}"#
                try await cluster.step("restore to a time", keeping: beforeTarget) {
                    try await cluster.patch(#"{"restore":\#(restore)}"#)
                    try await cluster.awaitIncarnation(2, markers: ["before"])
                }
                try #require(try await !cluster.hasRelayedSnapshot())

                let flushed = cluster.writes
                try await cluster.putAndAwaitLog("last")
                let members = try await cluster.namespace.pods("etcd-operator.dev/member")
                try await cluster.step("destroy all volumes", keeping: flushed) {
                    try await cluster.destroyVolumes(of: members)
                    try await cluster.awaitIncarnation(3, markers: ["before", "last"])
                }
            }
        }
    }

    @Test(.allScenarios)
    func `a scheduled backup to a PVC passes its test restore`() async throws {
        try await ScenarioCluster.run("drill") { cluster in
            try await cluster.step("report the missing PVC") {
                try await cluster.patch(
                    """
                    {"backup":{"verify":{"schedule":"@daily"},\
                    "store":{"pvc":{"claimName":"backups"}}}}
                    """
                )
                let reason = #"{.status.conditions[?(@.type=="BackupHealthy")].reason}"#
                try await pollKubernetes("the status says that backups are unavailable") {
                    try await cluster.get(reason) == "BackupUnavailable"
                }
            }
            try await cluster.step("back up and drill") {
                try await cluster.namespace.apply(
                    """
                    apiVersion: v1
                    kind: PersistentVolumeClaim
                    metadata: {name: backups}
                    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
                    """
                )
                try await pollKubernetes("the drill has passed") {
                    try await cluster.get("{.status.backup.drill.seconds}") != ""
                }
            }
        }
    }
}

extension ScenarioCluster {
    func backUp(to server: S3Server) async throws {
        try await namespace.apply(
            """
            apiVersion: v1
            kind: Secret
            metadata: {name: s3}
            stringData:
              AWS_ACCESS_KEY_ID: "\(server.accessKey)"
              AWS_SECRET_ACCESS_KEY: "\(server.secretKey)"
            ---
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdBackup
            metadata: {name: first}
            spec: {cluster: quickstart}
            """
        )
        try await patch(
            """
            {"healing":{"dataLoss":{"policy":"Automatic","after":"5s"}},\
            "backup":{"schedule":"","continuous":{"enabled":true,"flushInterval":"1s"},\
            "store":{"s3":{"bucket":"\(S3Server.bucket)","region":"\(S3Server.region)",\
            "endpoint":"\(server.endpoint)","credentialsSecretRef":{"name":"s3"}}}}}
            """
        )
        try await pollKubernetes("the EtcdBackup is taken") {
            try await namespace.get("etcdbackup/first", "{.status.phase}") == "Taken"
        }
    }

    private func connectToService() async throws -> EtcdClient {
        try await ScenarioSecrets(in: namespace).client(in: namespace)
    }

    /// Writes a marker, and waits until the delta log has saved it.
    func putAndAwaitLog(_ marker: String) async throws {
        var request = PutRequest()
        request.key = Data("marker/\(marker)".utf8)
        var revision: Int64 = 0
        try await pollKubernetes("\(marker) is written") {
            let client = try await connectToService()
            let response = try? await client.put(request, timeout: .seconds(2))
            await client.close()
            revision = response?.header.revision ?? 0
            return revision > 0
        }
        try await pollKubernetes("the delta log has revision \(revision)") {
            let saved = try await get("{.status.backup.log.revision}")
            return (Int64(saved) ?? 0) >= revision
        }
    }

    /// Waits until a restore has rebuilt the cluster with exactly these markers, in key order.
    func awaitIncarnation(_ number: Int, markers: [String]) async throws {
        // Several Pods start one after another, and each may take as long as a single step.
        try await pollKubernetes("the cluster is in incarnation \(number)", within: .seconds(300)) {
            try await get("{.status.incarnation}") == String(number)
        }
        try await waitUntilReady()
        var request = RangeRequest()
        request.key = Data("marker/".utf8)
        request.rangeEnd = Data("marker0".utf8)
        let response = try await namespace.read(request)
        let found: [String] = response.kvs.map { String(decoding: $0.key, as: UTF8.self) }
        let expected: [String] = markers.map { "marker/\($0)" }
        if found != expected { throw ScenarioFailure("found \(found) instead of \(expected)") }
    }
}
