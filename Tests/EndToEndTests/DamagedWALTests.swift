import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct DamagedWALTests {
        @Test func `four bad bytes in the only member's WAL cost no write after the backup`()
            async throws
        {
            let store = try TemporaryDirectory("damaged-wal-store")
            defer { store.remove() }
            let spec = """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: quickstart}
                spec:
                  replicas: 1
                  \(RunningCluster.plaintext)
                  network: {basePort: \(RunningCluster.nextPort())}
                  healing: {dataLoss: {after: 1s}}
                  backup: {continuous: {enabled: false}, store: {file: {path: \(store.path)}}}

                """
            let cluster = try await RunningCluster.start(spec: spec)
            _ = try await cluster.etcdctl("put", "early", "saved")
            let backup = try await cluster.operatorCommand("backup", "create", "quickstart")
            try #require(backup.status == 0, "\(backup.errors)")
            for number in 1...5 { _ = try await cluster.etcdctl("put", "late", "\(number)") }

            let members = "\(cluster.stateDirectory)/clusters/default/quickstart/members"
            let segment = "data/member/wal/0000000000000000-0000000000000000.wal"
            let path = "\(members)/quickstart-0/\(segment)"
            let offset = try #require(try readFile(path).ranges(of: Array("saved".utf8)).first)
            let file = try FileHandle(forUpdating: URL(fileURLWithPath: path))
            try file.seek(toOffset: UInt64(offset.lowerBound))
            try file.write(contentsOf: Data("XXXX".utf8))
            try file.close()
            let process = try #require(cluster.members().first)
            kill(process.pid, SIGKILL)

            try await eventually("a new member has the last write", within: .seconds(90)) {
                guard cluster.members().contains(where: { $0.name != process.name }) else {
                    return false
                }
                let got = try? await cluster.etcdctl(["get", "late", "--print-value-only"])
                return got?.output == "5\n"
            }
            let kept = try await firstAnswer("the damaged WAL is in the trash") {
                let trashed = fileNames(in: members + "/trash").first ?? ""
                return try readFile("\(members)/trash/\(trashed)/\(segment)")
            }
            #expect(kept.ranges(of: Array("XXXXd".utf8)) == [offset])
            await cluster.stop()
        }
    }
}
