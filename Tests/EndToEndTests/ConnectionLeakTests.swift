import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TLS
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.timeLimit(.minutes(5))) struct ConnectionLeakTests {
        /// Members inherit the operator's limit on open files when they start.
        private func startWithFewFiles() async throws -> RunningCluster {
            let spec = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: { name: quickstart }
                spec:
                  replicas: 3
                  network: { basePort: \(RunningCluster.nextPort()) }
                  backup: { \(RunningCluster.logOnly), store: { file: { path: ../backups } } }
                """
            let cluster = try await RunningCluster.start(spec: spec)
            let limited = try await Program.run(
                try #require(installed("prlimit")),
                ["--pid=\(cluster.controller.pid)", "--nofile=256:256"]
            )
            try #require(limited.status == 0, "\(limited.errors)")
            let first = cluster.members()
            for member in first { kill(member.pid, SIGKILL) }
            try await eventually("all members are restarted", within: .seconds(60)) {
                cluster.members().filter { !first.contains($0) }.count == 3
            }
            return cluster
        }

        @Test func `members that a leak has filled are reported, backed up, and not restarted`()
            async throws
        {
            let cluster = try await startWithFewFiles()
            let own = "\(cluster.stateDirectory)/clusters/default/quickstart/pki/operator"
            let tls = TLSSettings.client(identity: own + "/tls.pem", authorities: own + "/ca.crt")
            let urls = try cluster.endpoints()
            func connect(_ url: String) -> EtcdClient {
                EtcdClient(
                    endpoint: url,
                    group: MultiThreadedEventLoopGroup.singleton,
                    tls: { tls }
                )
            }
            let (writer, put) = (connect(urls[0]), PutRequest.with { $0.key = Data("k".utf8) })
            var held: [EtcdClient] = [writer]
            func leak() async {
                for url in urls {
                    while held.count < 500 {
                        let client = connect(url)
                        guard (try? await client.status()) != nil else { break }
                        held.append(client)
                    }
                }
            }
            try await eventually("the cluster serves", within: .seconds(60)) {
                (try? await writer.put(put)) != nil
            }

            // The next operator has no connection from before the leak.
            cluster.controller.signal(SIGKILL)
            try await cluster.controller.waitForExit()
            await leak()
            let before = cluster.members()
            try cluster.startController()
            try await eventually("every member is reported", within: .seconds(60)) {
                await leak()
                let conditions = try cluster.status()["conditions"] as? [[String: Any]] ?? []
                let degraded = conditions.first { $0["type"] as? String == "Degraded" }
                let message = degraded?["message"] as? String ?? ""
                return message.components(separatedBy: "127.0.0.1 holds most").count == 4
            }

            // A member that returns must get through to its full peers.
            kill(before[2].pid, SIGKILL)
            try await eventually("the killed member serves again", within: .seconds(60)) {
                guard !cluster.members().contains(before[2]) else { return false }
                return (try? await connect(urls[2]).put(put)) != nil
            }
            await leak()

            try await eventually("a full backup is taken", within: .seconds(60)) {
                try await cluster.operatorCommand("backup", "create", "quickstart").status == 0
            }
            let revision = try await firstAnswer("an open connection writes", within: .seconds(20))
            {
                try await writer.put(put).header.revision
            }
            try await eventually("the delta log has the write", within: .seconds(60)) {
                let backup = try cluster.status()["backup"] as? [String: Any]
                let saved = (backup?["log"] as? [String: Any])?["revision"] as? Int ?? 0
                return saved >= Int(revision)
            }
            let top = try await cluster.operatorCommand("top", "quickstart")
            #expect(top.status == 0, "\(top.errors)")
            #expect(Array(cluster.members().prefix(2)) == Array(before.prefix(2)))
            for client in held { await client.close() }
            await cluster.stop()
        }
    }
}
