import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import SwiftProtobuf
import TestKit
import Testing

extension EndToEndTests {
    /// The failure table with real processes of both engines, while clients write.
    ///
    /// Members of etcd 3.5.1 are killed only if their data is discarded, as a kill may lose
    /// acknowledged writes (etcd-io/etcd#13766).
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct HealingUnderLoadTests {
        @Test func `a wiped member is replaced`() async throws {
            try await LoadedCluster.each(Kind.all) { loaded in
                try loaded.wipe("quickstart-1")
                try await loaded.settle(as: ["quickstart-0", "quickstart-2", "quickstart-3"])
            }
        }

        @Test func `a member with a corrupt WAL is replaced`() async throws {
            try await LoadedCluster.each(Kind.all) { loaded in
                let process = try loaded.process(of: "quickstart-2")
                try Self.corrupt(loaded.data(of: "quickstart-2") + "/member/wal")
                kill(process, SIGKILL)
                try await loaded.settle(as: ["quickstart-0", "quickstart-1", "quickstart-3"])
                let trash = try await eventually("the damaged data is in the trash") {
                    fileNames(in: "\(loaded.folder)/members/trash")
                } until: {
                    !$0.isEmpty
                }
                #expect(trash.count == 1)
            }
        }

        @Test func `a member whose data is reverted to an old copy is replaced`() async throws {
            try await LoadedCluster.each(Kind.firstOrAll([.ours, .v3_4])) { loaded in
                let data = loaded.data(of: "quickstart-1")
                let endpoint = try loaded.cluster.endpoints()[1]
                try await loaded.behindTheOperatorsBack {
                    try await loaded.end(["quickstart-1"])
                    try FileManager.default.copyItem(atPath: data, toPath: data + ".old")
                    // Another member leads from now on, and tracks the entries that this one
                    // acknowledges.
                    try await loaded.progress()
                }
                try await eventually("it has caught up") {
                    try await loaded.cluster.etcdctl(["get", "any"], endpoint: endpoint).status == 0
                }
                try await loaded.behindTheOperatorsBack {
                    try await loaded.end(["quickstart-1"])
                    try FileManager.default.removeItem(atPath: data)
                    try FileManager.default.moveItem(atPath: data + ".old", toPath: data)
                }
                try await loaded.waitForEvent("DataDamaged")
                try await loaded.settle(as: LoadedCluster.names(0, 2, 3))
            }
        }

        @Test func `a value damaged while its member was down is found at the restart`()
            async throws
        {
            try await LoadedCluster.with(.ours) { loaded in
                let endpoint = try loaded.cluster.endpoints()[1]
                _ = try await loaded.cluster.etcdctl(["put", "canary", "CANARY-VALUE"])
                _ = try await loaded.cluster.etcdctl(["get", "canary"], endpoint: endpoint)
                try await loaded.behindTheOperatorsBack {
                    // A clean stop writes the database file.
                    kill(try loaded.process(of: "quickstart-1"), SIGTERM)
                    try await eventually("quickstart-1 has exited") {
                        !loaded.cluster.members().contains { $0.name == "quickstart-1" }
                    }
                    let file = URL(fileURLWithPath: loaded.data(of: "quickstart-1"))
                        .appendingPathComponent("member/store/rows.mdb")
                    var bytes = try Data(contentsOf: file)
                    let sound = Data("CANARY-VALUE".utf8)
                    try #require(bytes.range(of: sound) != nil)
                    while let range = bytes.range(of: sound) { bytes[range.lowerBound] = 0x4B }
                    try bytes.write(to: file)
                }
                try await loaded.waitForEvent("DataDamaged")
                try await loaded.settle(as: LoadedCluster.names(0, 2, 3))
                for endpoint in try loaded.cluster.endpoints() {
                    let read = ["get", "canary", "--print-value-only", "--consistency=s"]
                    let value = try await loaded.cluster.etcdctl(read, endpoint: endpoint).output
                    #expect(value == "CANARY-VALUE\n")
                }
            }
        }

        /// Flips bits near the start of the oldest WAL file, where the records are complete.
        private static func corrupt(_ folder: String) throws {
            let name = try #require(fileNames(in: folder).filter { $0.hasSuffix(".wal") }.min())
            // Edit in place, because the member is still appending to the file.
            let file = try FileHandle(forUpdating: URL(fileURLWithPath: "\(folder)/\(name)"))
            try file.seek(toOffset: 300)
            let bytes = try #require(try file.read(upToCount: 40))
            try file.seek(toOffset: 300)
            try file.write(contentsOf: bytes.map { $0 ^ 0xFF })
            try file.close()
        }

        @Test(arguments: Kind.alike) func `a member that hangs is restarted`(
            kind: Kind
        ) async throws {
            try await LoadedCluster.with(kind, "settings: { electionTimeout: 500ms }") { loaded in
                let process = try loaded.process(of: "quickstart-0")
                kill(process, SIGSTOP)
                try await loaded.waitForEvent("MemberStopping")
                try await loaded.settle(as: ["quickstart-0", "quickstart-1", "quickstart-2"])
                #expect(try loaded.process(of: "quickstart-0") != process)
            }
        }

        /// Safety rule 3: newest survivor.
        @Test
        func `acknowledged writes survive the loss of the leader and a follower`() async throws {
            try await LoadedCluster.each(Kind.all) { loaded in
                try await loaded.destroyLeaderAndFollower()
                try await loaded.settle(as: (3..<6).map { "quickstart-\($0)" })
            }
        }

        /// Safety rule 5: proven loss.
        @Test func `a majority's moved data is awaited until a user runs recover`() async throws {
            try await LoadedCluster.with(.ours) { loaded in
                let early = try await loaded.cluster.operatorCommand("recover", "quickstart")
                #expect(early.status == 4)
                let leader = try await loaded.currentLeader()
                let followers = LoadedCluster.names(0, 1, 2).filter { $0 != leader }
                try await loaded.behindTheOperatorsBack {
                    try await loaded.end(followers)
                    for data in followers.map({ loaded.data(of: $0) }) {
                        try FileManager.default.moveItem(atPath: data, toPath: data + ".away")
                    }
                }
                try await eventually("the status has the command") {
                    let plan = try loaded.status()["plan"] as? [String: Any]
                    return (plan?["reason"] as? String)?.contains("recover quickstart") == true
                }
                let approval = try await loaded.cluster.operatorCommand("recover", "quickstart")
                try #require(approval.status == 0, "\(approval.errors)")
                try await loaded.settle(as: LoadedCluster.names(3, 4, 5))
            }
        }

        @Test
        func `the operator disarms the NOSPACE alarm after a cluster exceeds its quota`()
            async throws
        {
            try await LoadedCluster.each(Kind.all, "storage: { quota: 16Mi }") { loaded in
                let client = try loaded.client()
                let value = Data(repeating: 120, count: 1 << 20)
                var refusal = ""
                for _ in 0..<100 where !refusal.contains("space exceeded") {
                    do {
                        _ = try await client.put(
                            .with {
                                $0.key = Data("big".utf8)
                                $0.value = value
                            },
                            timeout: .seconds(20)
                        )
                    } catch {
                        refusal = "\(error)"
                    }
                }
                #expect(refusal.contains("space exceeded"))
                await client.close()
                try await loaded.waitForEvent("AlarmTakenBack")
                try await loaded.progress()
            }
        }

        @Test(.nightly) func `a cluster grows and shrinks`() async throws {
            try await LoadedCluster.each(Kind.firstOrAll(Kind.all), replicas: 1) { loaded in
                // The cluster passes through every size in between.
                let most = loaded.kind == .ours ? 9 : 3
                let names = (0..<most).map { "quickstart-\($0)" }
                try await loaded.scale(to: most)
                try await loaded.settle(as: names)
                try await loaded.progress()
                try await loaded.scale(to: 2)
                // The current leader stays, so the remaining names vary.
                let left = try await loaded.settle(with: 2)
                #expect(Set(left).isSubset(of: names))
            }
        }
    }
}
