import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct SecondStoreFailoverTests {
        @Test
        func `the secondary store catches up after an outage, and suffices to restore the cluster`()
            async throws
        {
            let volumes = try TemporaryDirectory("etcd-operator-stores")
            defer { volumes.remove() }
            let files = FileManager.default
            let (one, two) = (volumes.path + "/one", volumes.path + "/two")
            for path in [one, two] {
                try files.createDirectory(atPath: path, withIntermediateDirectories: false)
            }
            let fields = """
                backup: { store: { file: { path: \(one)/store } },
                    secondary: { store: { file: { path: \(two)/store } } },
                    \(RunningCluster.logOnly) }
                """
            let cluster = try await start(fields)
            try await eventually("the second store has the first backup", within: .seconds(60)) {
                try secondary(of: cluster)["count"] as? Int == 1
            }
            _ = try await cluster.etcdctl("put", "key", "in both")
            try await eventually("both stores have a segment", within: .seconds(60)) {
                !segments(in: one).isEmpty && segments(in: one) == segments(in: two)
            }

            try files.moveItem(atPath: two, toPath: two + ".away")
            let before = segments(in: one).count
            _ = try await cluster.etcdctl("put", "key", "while away")
            try await eventually("the first store continues alone", within: .seconds(60)) {
                try secondary(of: cluster)["message"] != nil && segments(in: one).count > before
            }
            // The operator's own store check may hold the lock for a moment.
            try await eventually("a backup succeeds with one store") {
                try await cluster.operatorCommand("backup", "create", "quickstart").status == 0
            }
            let count = segments(in: one).count
            _ = try await cluster.etcdctl("put", "key", "last")
            try await eventually("the last write is saved") { segments(in: one).count > count }

            try files.moveItem(atPath: two + ".away", toPath: two)
            try await eventually("the second store catches up", within: .seconds(90)) {
                let status = try secondary(of: cluster)
                return status["count"] as? Int == 2 && status["message"] == nil
                    && segments(in: one) == segments(in: two)
            }

            try files.removeItem(atPath: one)
            let read = try await cluster.operatorCommand(
                "backup",
                "cat",
                "quickstart",
                "latest",
                "key"
            )
            #expect(read.output == "last\n", "\(read.errors)")
            #expect(read.errors.contains("is unreachable and may hold newer data"))
            let drill = try await cluster.operatorCommand(
                "backup",
                "verify",
                "quickstart",
                "latest",
                "--restore"
            )
            #expect(drill.status == 0, "\(drill.errors)")
            await cluster.stop()

            let restore = "\n  restore: { id: new-site, from: { backup: latest } }"
            let successor = try await start(fields + restore)
            #expect(try await successor.etcdctl("get", "key") == "key\nlast\n")
            await successor.stop()
        }

        private func start(_ fields: String) async throws -> RunningCluster {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            return try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, fields)
            )
        }

        private func secondary(of cluster: RunningCluster) throws -> [String: Any] {
            let backup = try cluster.status()["backup"] as? [String: Any]
            return backup?["secondary"] as? [String: Any] ?? [:]
        }

        private func segments(in volume: String) -> [String] {
            let folder = volume + "/store/default/quickstart"
            let names = fileNames(in: folder).flatMap { fileNames(in: "\(folder)/\($0)") }
            return names.filter { $0.hasPrefix("delta-") }.sorted()
        }
    }
}
