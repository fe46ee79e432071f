import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// The only member has a damaged value, and a WAL that cannot rebuild it.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct DamagedValueTests {
        /// Writes `large`, takes a backup if there is a store, writes `late`, and damages `large`.
        private func damagedCluster(store: String?) async throws -> RunningCluster {
            let manual = "schedule: '', continuous: {enabled: false}"
            let backup = store.map { "backup: {\(manual), store: {file: {path: \($0)}}}" }
            let spec = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: quickstart}
                spec:
                  replicas: 1
                  \(RunningCluster.plaintext)
                  network: {basePort: \(RunningCluster.nextPort())}
                  healing: {dataLoss: {after: 1s}}
                  maintenance: {hashCheck: 10s}
                  settings: {snapshotCount: 100, extraArgs: {snapshot-catchup-entries: "1"}}
                  \(backup ?? "")

                """
            let cluster = try await RunningCluster.start(spec: spec)
            _ = try await cluster.etcdctl("put", "large", String(repeating: "x", count: 1_000))
            if store != nil {
                let taken = try await cluster.operatorCommand("backup", "create", "quickstart")
                try #require(taken.status == 0, "\(taken.errors)")
            }
            let member =
                "\(cluster.stateDirectory)/clusters/default/quickstart/members/quickstart-0"
            try await eventually("the WAL lacks the first writes", within: .seconds(120)) {
                for _ in 0..<20 { _ = try await cluster.etcdctl("put", "late", "written") }
                let log = try readFile(member + "/log/member.log")
                return log.contains(Array("compacted Raft logs".utf8))
            }
            _ = try await cluster.etcdctl("put", "late", "once the WAL has noted that")
            let values = URL(fileURLWithPath: member + "/data/member/store/00000001.values")
            let file = try FileHandle(forUpdating: values)
            try file.seek(toOffset: 500)
            try file.write(contentsOf: Data("y".utf8))
            try file.close()
            return cluster
        }

        private func awaitQuestion(_ cluster: RunningCluster, about words: String) async throws {
            _ = try await eventually("the operator asks", within: .seconds(90)) {
                (try cluster.status()["plan"] as? [String: Any])?["reason"] as? String ?? ""
            } until: {
                $0.contains(words) && $0.contains("recover-cluster")
            }
        }

        private func expectKeys(_ keys: [String], in cluster: RunningCluster) async throws {
            _ = try await eventually("a new member serves", within: .seconds(90)) {
                try await cluster.etcdctl(["get", "", "--prefix", "--keys-only"]).output
            } until: {
                $0.split(separator: "\n").map(String.init) == keys
            }
        }

        @Test(arguments: [false, true])
        func `a user may give up a damaged key, and keep the later writes`(hasBackup: Bool)
            async throws
        {
            let store = try TemporaryDirectory("damaged-record-store")
            defer { store.remove() }
            let cluster = try await damagedCluster(store: hasBackup ? store.path : nil)
            try await awaitQuestion(
                cluster,
                about: hasBackup ? "has lost key large" : "damaged data"
            )
            let approval = try await cluster.operatorCommand("recover", "quickstart")
            try #require(approval.status == 0, "\(approval.errors)")
            try await expectKeys(["late"], in: cluster)
            try await eventually("the status names the key") {
                let loss = try cluster.status()["lastDataLoss"] as? [String: Any]
                return (loss?["source"] as? String)?.hasSuffix("without key large") == true
                    && loss?["recoveredTime"] == nil
            }
            await cluster.stop()
        }

        @Test func `a user may give up the later writes, and restore the damaged key`() async throws
        {
            let store = try TemporaryDirectory("damaged-record-store")
            defer { store.remove() }
            let cluster = try await damagedCluster(store: store.path)
            try await awaitQuestion(cluster, about: "has lost key large")
            let order = try await cluster.operatorCommand("restore", "quickstart")
            try #require(order.status == 0, "\(order.errors)")
            try await expectKeys(["large"], in: cluster)
            await cluster.stop()
        }
    }
}
