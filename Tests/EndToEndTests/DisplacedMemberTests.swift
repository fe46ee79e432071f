import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// While a member is down, another server can take its client port.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct DisplacedMemberTests {
        @Test func `no command gets the URL of another etcd, and endpoints warns of it`()
            async throws
        {
            let cluster = try await RunningCluster.start()
            // Without an operator, the member stays down, and the status still calls it healthy.
            cluster.controller.signal(SIGKILL)
            try await cluster.controller.waitForExit()
            let urls = try cluster.endpoints()
            let listed = try #require(try cluster.status()["members"] as? [[String: Any]])
            let name = try #require(listed[0]["name"] as? String)
            let url = try #require(listed[0]["clientURL"] as? String)
            let peer = try #require(listed[0]["peerURL"] as? String)
            let process = try #require(cluster.members().first { $0.name == name })
            kill(process.pid, SIGKILL)
            try await eventually("\(name) has exited") { cluster.members().count == 2 }

            let data = try TemporaryDirectory("other-etcd")
            defer { data.remove() }
            let other = try Program(
                "\(builtPrograms())/etcd-member",
                [
                    "--name=other", "--data-dir=\(data.path)/data",
                    "--listen-client-urls=\(url)", "--advertise-client-urls=\(url)",
                    "--listen-peer-urls=\(peer)", "--initial-advertise-peer-urls=\(peer)",
                    "--initial-cluster=other=\(peer)",
                ]
            )
            defer { other.signal(SIGKILL) }
            try await eventually("the other etcd serves") {
                try await cluster.etcdctl(["get", "a"], endpoint: url).status == 0
            }

            func exec(_ target: String) async throws -> Program.Outcome {
                let command = ["--", "printenv", "ETCDCTL_ENDPOINTS"]
                return try await Program.run(
                    "\(builtPrograms())/etcd-operator",
                    ["exec", target, "--state-dir", cluster.stateDirectory] + command
                )
            }
            let warning = "another server, not \(name), responds at \(url)"
            let all = try await exec(RunningCluster.name)
            #expect(all.output == urls.filter { $0 != url }.joined(separator: ",") + "\n")
            #expect(all.errors.contains(warning))
            let one = try await exec(name)
            #expect(one.status != 0 && one.output.isEmpty && one.errors.contains(warning))
            let endpoints = try await cluster.operatorCommand("endpoints", RunningCluster.name)
            #expect(endpoints.output == urls.joined(separator: ",") + "\n")
            #expect(endpoints.errors.contains(warning))
            await cluster.stop()
        }
    }
}
