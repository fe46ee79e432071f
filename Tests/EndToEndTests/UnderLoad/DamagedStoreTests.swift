import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test func `a member with a damaged page is found out when it starts, and replaced`()
        async throws
    {
        try await LoadedCluster.each(Kind.all) { loaded in
            try await loaded.behindTheOperatorsBack {
                try await loaded.end(["quickstart-1"])
                try StoreFile(loaded, "quickstart-1").damageRoot()
            }
            try await loaded.waitForEvent("DataDamaged")
            try await loaded.settle(as: LoadedCluster.names(0, 2, 3))
        }
    }

    @Test(arguments: [0, 3])
    func `a real etcd whose database is cut short is replaced`(pages: Int) async throws {
        // Up to its first snapshot it has all that it needs in its log.
        try await LoadedCluster.each(
            Kind.firstOrAll([.v3_5, .v3_4]),
            "settings: { snapshotCount: 100 }"
        ) { loaded in
            try await eventually("it has made snapshots") {
                fileNames(in: loaded.data(of: "quickstart-1") + "/member/snap").count > 2
            }
            try await loaded.behindTheOperatorsBack {
                try await loaded.end(["quickstart-1"])
                try StoreFile(loaded, "quickstart-1").cut(to: pages)
            }
            try await loaded.waitForEvent("DataDamaged")
            try await loaded.settle(as: LoadedCluster.names(0, 2, 3))
        }
    }

    @Test func `a member whose page is damaged while it runs is replaced`() async throws {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all)) { loaded in
            let store = StoreFile(loaded, "quickstart-2")
            let process = try loaded.process(of: "quickstart-2")
            // Each batch of writes reads the root and moves it, perhaps just before it is damaged.
            try await eventually("it falls over that") {
                guard loaded.cluster.members().contains(where: { $0.pid == process }) else {
                    return true
                }
                try store.damageRoot()
                return false
            }
            try await loaded.waitForEvent("DataDamaged")
            try await loaded.settle(as: LoadedCluster.names(0, 1, 3))
        }
    }

    @Test func `a member whose database is deleted while it runs is replaced`() async throws {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all)) { loaded in
            try FileManager.default.removeItem(atPath: StoreFile(loaded, "quickstart-1").path)
            try await loaded.waitForEvent("DataVanished")
            try await loaded.settle(as: LoadedCluster.names(0, 2, 3))
        }
    }

    @Test func `where it is deleted under all, the runbook's way brings everything back`()
        async throws
    {
        try await sideBySide(Kind.firstOrAll([.ours, .v3_4])) { kind in
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(kind, 2, network, "")
            )
            let members = "\(cluster.stateDirectory)/clusters/default/quickstart/members"
            let stores = LoadedCluster.names(0, 1).map {
                StoreFile(kind, in: "\(members)/\($0)/data")
            }
            _ = try await cluster.etcdctl("put", "last", "what nobody may lose")
            try await eventually("it is in the store") {
                try stores[0].holds("what nobody may lose")
            }
            for store in stores { try FileManager.default.removeItem(atPath: store.path) }
            try await eventually("that is told") {
                try await cluster.operatorCommand("get", "ec").output.contains("DataVanished")
            }

            let saved = "\(cluster.folder.path)/saved.db"
            if kind == .ours {
                _ = try await cluster.etcdctl(
                    "snapshot",
                    "save",
                    saved,
                    endpoint: cluster.endpoints()[0]
                )
            } else {
                let open = "$(find /proc/\(cluster.members()[0].pid)/fd -lname '*/db (deleted)')"
                let copy = try await Program.run("/bin/sh", ["-c", "cp \"\(open)\" \(saved)"])
                try #require(copy.status == 0, "\(copy.errors)")
            }
            let order = try await cluster.operatorCommand(
                "restore",
                "quickstart",
                "--from-file",
                saved
            )
            try #require(order.status == 0, "\(order.errors)")
            try await eventually("new members serve it", within: .seconds(90)) {
                guard cluster.members().map(\.name) == LoadedCluster.names(2, 3) else {
                    return false
                }
                let got = try await cluster.etcdctl(["get", "last", "--print-value-only"])
                return got.output == "what nobody may lose\n"
            }
            await cluster.stop()
        }
    }

    @Test func `a member that holds another value than the others is found by its hash`()
        async throws
    {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all), "maintenance: { hashCheck: 10s }") {
            loaded in
            try await loaded.falsify("quickstart-0")
            try await loaded.waitForEvent("DataDiffers")
            try await loaded.settle(as: LoadedCluster.names(1, 2, 3))
        }
    }

    /// Nobody writes afterwards: up to its own revision the member holds what the others do.
    @Test func `rule 19: a member that has left out the last writes is replaced`() async throws {
        let network = "{ basePort: \(RunningCluster.nextPort()) }"
        let spec = try LoadedCluster.spec(.v3_4, 3, network, "maintenance: { hashCheck: 10s }")
        let cluster = try await RunningCluster.start(spec: spec)
        let endpoint = try cluster.endpoints()[1]
        let members = "\(cluster.stateDirectory)/clusters/default/quickstart/members"
        let store = StoreFile(.v3_4, in: members + "/quickstart-0/data")
        _ = try await cluster.etcdctl("put", "first", "what everybody holds")
        try await eventually("it is in the store") { try store.holds("what everybody holds") }
        // The first commit is complete only once a second has begun. Without one, the database has
        // no consistent index to change, and the member replays every write.
        _ = try await cluster.etcdctl("put", "second", "the next commit")
        try await eventually("that is in the store too") { try store.holds("the next commit") }
        cluster.controller.signal(SIGSTOP)
        kill(cluster.members()[0].pid, SIGKILL)
        try await eventually("the others take a write") {
            try await cluster.etcdctl(["put", "last", "x"], endpoint: endpoint).status == 0
        }
        let client = EtcdClient(endpoint: endpoint, group: MultiThreadedEventLoopGroup.singleton)
        try store.setConsistentIndex(try await client.status().raftIndex)
        await client.close()
        cluster.controller.signal(SIGCONT)
        try await eventually("another has taken its place", within: .seconds(90)) {
            cluster.members().map(\.name) == LoadedCluster.names(1, 2, 3)
        }
        #expect(try await cluster.operatorCommand("events").output.contains(" DataDiffers "))
        await cluster.stop()
    }

    /// At their revision all hold the same, and the one that has everything is in the minority.
    @Test func `rule 19: where most have left out the last writes, that is told`() async throws {
        let network = "{ basePort: \(RunningCluster.nextPort()) }"
        let spec = try LoadedCluster.spec(.v3_4, 3, network, "maintenance: { hashCheck: 10s }")
        let cluster = try await RunningCluster.start(spec: spec)
        let members = "\(cluster.stateDirectory)/clusters/default/quickstart/members"
        let stores = LoadedCluster.names(0, 1).map { StoreFile(.v3_4, in: "\(members)/\($0)/data") }
        _ = try await cluster.etcdctl("put", "first", "what everybody holds")
        try await eventually("it is in the stores") {
            try stores.allSatisfy { try $0.holds("what everybody holds") }
        }
        // As above, the copy needs a complete commit.
        _ = try await cluster.etcdctl("put", "second", "the next commit")
        try await eventually("that is in the stores too") {
            try stores.allSatisfy { try $0.holds("the next commit") }
        }
        // One copy for both: its last commit may not be over, and the other's be.
        let before = Data(try readFile(stores[0].path))
        _ = try await cluster.etcdctl("put", "last", "what one will hold")
        let endpoint = try cluster.endpoints()[2]
        // A read waits until its member has applied all that was acknowledged.
        for each in try cluster.endpoints() {
            _ = try await cluster.etcdctl("get", "last", endpoint: each)
        }
        try await eventually("it is in the stores") {
            try stores.allSatisfy { try $0.holds("what one will hold") }
        }
        let client = EtcdClient(endpoint: endpoint, group: MultiThreadedEventLoopGroup.singleton)
        let index = try await client.status().raftAppliedIndex
        await client.close()
        cluster.controller.signal(SIGSTOP)
        for member in cluster.members().prefix(2) { kill(member.pid, SIGKILL) }
        try await eventually("they have ended") { cluster.members().count == 1 }
        for store in stores {
            try before.write(to: URL(fileURLWithPath: store.path))
            try store.setConsistentIndex(index)
        }
        cluster.controller.signal(SIGCONT)
        // Where it never comes to that, the description below says what it has found instead.
        try? await eventually("the operator refuses to choose", within: .seconds(90)) {
            let plan = try cluster.status()["plan"] as? [String: Any]
            return plan?["blockedBy"] as? String == "DataDiverged"
        }
        let told = try await cluster.operatorCommand("describe", "ec/quickstart").output
        #expect(told.contains("missing from quickstart-0, quickstart-1"), "\(told)")
        #expect(cluster.members().map(\.name) == LoadedCluster.names(0, 1, 2))
        await cluster.stop()
    }

    @Test func `rule 19: when etcd raises CORRUPT, who differs is replaced and writes go on`()
        async throws
    {
        // Nobody but the members compares anything.
        let fields = """
            maintenance: { hashCheck: 0 }
              settings: { extraArgs: { experimental-corrupt-check-time: 3s } }
            """
        try await LoadedCluster.each(Kind.all, fields) { loaded in
            try await loaded.falsify("quickstart-0")
            try await loaded.waitForEvent("DataDiffers")
            try await loaded.waitForEvent("AlarmTakenBack")
            try await loaded.settle(as: LoadedCluster.names(1, 2, 3))
        }
    }
}

/// The database file of a member: LMDB's of ours, bbolt's of etcd.
private struct StoreFile {
    private static let pageSize = 4096

    let path: String
    private let kind: Kind

    init(_ loaded: LoadedCluster, _ member: String) {
        self.init(loaded.kind, in: loaded.data(of: member))
    }

    init(_ kind: Kind, in data: String) {
        self.kind = kind
        path = data + (kind == .ours ? "/member/store/data.mdb" : "/member/snap/db")
    }

    func cut(to pages: Int) throws {
        try Data(try readFile(path).prefix(pages * Self.pageSize)).write(
            to: URL(fileURLWithPath: path)
        )
    }

    /// Fills the page at the root of all tables with zeros.
    func damageRoot() throws {
        let root = try root()
        let file = try FileHandle(forUpdating: URL(fileURLWithPath: path))
        try file.seek(toOffset: root * UInt64(Self.pageSize))
        try file.write(contentsOf: Data(count: Self.pageSize))
        try file.close()
    }

    /// Pages 0 and 1 are heads; the one with the higher transaction counts.
    private func root() throws -> UInt64 {
        let bytes = try readFile(path)
        func number(_ offset: Int) -> UInt64 {
            bytes[offset..<offset + 8].reversed().reduce(0) { $0 << 8 | UInt64($1) }
        }
        let (transaction, root) = kind == .ours ? (144, 128) : (64, 32)
        let newer = number(transaction) > number(Self.pageSize + transaction) ? 0 : Self.pageSize
        return number(newer + root)
    }

    func holds(_ text: String) throws -> Bool {
        Data(try readFile(path)).range(of: Data(text.utf8)) != nil
    }

    /// Has a real etcd take the log for applied up to an index, as etcd-io/etcd#13766 did.
    func setConsistentIndex(_ index: UInt64) throws {
        var bytes = try readFile(path)
        let value = (0..<8).reversed().map { UInt8(truncatingIfNeeded: index >> (8 * $0)) }
        for key in bytes.ranges(of: Array("consistent_index".utf8)) {
            bytes.replaceSubrange(key.upperBound..<key.upperBound + 8, with: value)
        }
        try Data(bytes).write(to: URL(fileURLWithPath: path))
    }

    /// Writes other words over all places where `text` stands, also those of pages not in use.
    func replace(_ text: String, with other: String) throws {
        var bytes = Data(try readFile(path))
        try #require(text.utf8.count == other.utf8.count)
        while let range = bytes.range(of: Data(text.utf8)) {
            bytes.replaceSubrange(range, with: Data(other.utf8))
        }
        try bytes.write(to: URL(fileURLWithPath: path))
    }
}

extension LoadedCluster {
    /// Has a member hold another value of a key than the others do.
    fileprivate func falsify(_ member: String) async throws {
        let store = StoreFile(self, member)
        let value = "what everybody holds"
        try await putEventually("shared", value)
        try await eventually("it is in the store") { try store.holds(value) }
        // The commit that has written it is over when the next has begun: one that is cut off is
        // applied again, with the right value.
        let next = "what comes after that"
        try await putEventually("next", next)
        try await eventually("that is in the store too") { try store.holds(next) }
        try await behindTheOperatorsBack {
            try await end([member])
            try store.replace(value, with: "what nobody can know")
        }
    }

    fileprivate func putEventually(_ key: String, _ value: String) async throws {
        let client = try client()
        let request = PutRequest.with {
            $0.key = Data(key.utf8)
            $0.value = Data(value.utf8)
        }
        try await eventually("\(key) is written") {
            (try? await client.put(request, timeout: .seconds(5))) != nil
        }
        await client.close()
    }
}
