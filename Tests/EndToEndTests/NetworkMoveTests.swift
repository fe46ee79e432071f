import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct NetworkMoveTests {
        @Test func `a cluster whose ports are taken moves to the spec's address with every write`()
            async throws
        {
            let port = RunningCluster.nextPort()
            func spec(at address: String) -> String {
                """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: quickstart}
                spec:
                  network: {address: \(address), basePort: \(port)}
                  tls: {mode: Auto}
                  healing: {quorumLoss: {after: 1s}}

                """
            }
            let cluster = try await RunningCluster.start(spec: spec(at: "127.0.0.1"))
            @discardableResult func shell(_ script: String) async throws -> String {
                let setUp = """
                    export ETCD_OPERATOR_STATE_DIR=\(cluster.stateDirectory)
                    op() { \(builtPrograms())/etcd-operator "$@"; }
                    """
                let outcome = try await Program.run("/bin/sh", ["-ec", "\(setUp)\n\(script)"])
                try #require(outcome.status == 0, "\(script): \(outcome.output)\(outcome.errors)")
                return outcome.output
            }
            try await shell("op exec -- etcdctl put key kept; op down quickstart")
            let occupy = """
                import socket, time
                held = [socket.create_server(("127.0.0.1", \(port) + n)) for n in range(6)]
                print("listening", flush=True)
                time.sleep(300)
                """
            let holder = try Program(try #require(installed("python3")), ["-c", occupy])
            defer { holder.signal(SIGKILL) }
            try await eventually("the ports are taken") { holder.output.contains("listening") }
            try await shell("op up quickstart")

            try await cluster.edit(spec(at: "127.0.0.2"))
            try await shell("op rollout status quickstart --timeout 3m")
            #expect(try cluster.endpoints() == [0, 2, 4].map { "https://127.0.0.2:\(port + $0)" })
            #expect(try await shell("op exec -- etcdctl get key") == "key\nkept\n")
            #expect(try cluster.status()["lastDataLoss"] == nil)
            let events = try await shell("op events quickstart")
            #expect(events.contains("with all writes, and its leases were revoked"), "\(events)")
            await cluster.stop()
        }
    }
}
