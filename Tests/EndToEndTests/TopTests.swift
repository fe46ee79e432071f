import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct TopTests {
        private static let writeLog = #"settings: { writeLog: { prefixes: ["/a,b c/"] } }"#

        private func spec(_ kind: Kind, _ replicas: Int, _ fields: String) throws -> String {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            return try LoadedCluster.spec(kind, replicas, network, fields)
        }

        @Test
        func `top sums a client's leases over all members, and request logging logs a write once`()
            async throws
        {
            let cluster = try await RunningCluster.start(spec: spec(.ours, 3, Self.writeLog))
            for endpoint in try cluster.endpoints() {
                _ = try await cluster.etcdctl("lease", "grant", "600", endpoint: endpoint)
            }
            let top = try await cluster.operatorCommand("top", "quickstart", "-o=json")
            let list = try JSONSerialization.jsonObject(with: Data(top.output.utf8))
            let rows = try #require((list as? [String: Any])?["items"] as? [[String: Any]])
            #expect(rows.map { $0["leases"] as? Int } == [3], "\(top.output)")
            let table = try await cluster.operatorCommand("top", "quickstart")
            #expect(table.output.hasPrefix("USER") && table.output.contains("127.0.0.1"))

            for command in [["put", "/a", "v"], ["put", "/a,b c/k", "v"], ["del", "/a,b c/k"]] {
                #expect(try await cluster.etcdctl(command).status == 0)
            }
            var lines: [Substring] = []
            try await eventually("both writes are logged") {
                let logs = try await cluster.operatorCommand("logs", "quickstart")
                lines = logs.output.split(separator: "\n").filter { $0.contains(#""msg":"write""#) }
                return lines.count >= 2
            }
            #expect(lines.count == 2 && lines.allSatisfy { $0.contains(#""key":"/a,b c/k""#) })
            await cluster.stop()
        }

        @Test func `the top command and request logging are refused for upstream etcd`()
            async throws
        {
            let cluster = try await RunningCluster.start(spec: spec(.current, 1, ""))
            let top = try await cluster.operatorCommand("top", "quickstart")
            #expect(top.status == 4 && top.errors.contains("needs the embedded engine"))
            let file = "\(cluster.folder.path)/logged.yaml"
            try spec(.current, 1, Self.writeLog).write(
                toFile: file,
                atomically: true,
                encoding: .utf8
            )
            let check = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                ["validate", file]
            )
            #expect(check.status != 0)
            #expect((check.output + check.errors).contains("needs the embedded engine"))
            await cluster.stop()
        }
    }
}
