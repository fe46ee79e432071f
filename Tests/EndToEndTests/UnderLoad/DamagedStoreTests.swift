import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test func `a member with a damaged page is detected at startup and replaced`() async throws {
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
    func `an upstream etcd member with a truncated database is replaced`(pages: Int) async throws {
        // Until its first snapshot, the member could rebuild everything from its WAL.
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

    @Test
    func `a snapshot taken from a running member restores a cluster whose db files were deleted`()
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
            try await cluster.accepting {
                let order = try await cluster.operatorCommand(
                    "restore",
                    "quickstart",
                    "--from-file",
                    saved
                )
                try #require(order.status == 0, "\(order.errors)")
            }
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

    @Test func `a hash check finds and replaces a member with a diverged value`() async throws {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all), "maintenance: { hashCheck: 10s }") {
            loaded in
            try await loaded.falsify("quickstart-0")
            try await loaded.waitForEvent("DataDiffers")
            try await loaded.settle(as: LoadedCluster.names(1, 2, 3))
        }
    }

    /// No write follows, so up to its own revision the member agrees with the others.
    /// Safety rule 19: majority decides divergence.
    @Test func `a member that skipped applying the last writes is replaced`() async throws {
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

    /// All members agree at the lagging revision, and the complete member is in the minority.
    /// Safety rule 19: majority decides divergence.
    @Test func `divergence is reported, not repaired, when a majority skipped the last writes`()
        async throws
    {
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
        // Use one copy for both members, because their last commits may differ.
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
        // On a timeout, the check below shows what the operator found instead.
        try? await eventually("the operator refuses to choose", within: .seconds(90)) {
            let plan = try cluster.status()["plan"] as? [String: Any]
            return plan?["blockedBy"] as? String == "DataDiverged"
        }
        let told = try await cluster.operatorCommand("describe", "ec/quickstart").output
        #expect(told.contains("missing from quickstart-0, quickstart-1"), "\(told)")
        #expect(cluster.members().map(\.name) == LoadedCluster.names(0, 1, 2))
        await cluster.stop()
    }

    /// Safety rule 19: majority decides divergence.
    @Test
    func `after a CORRUPT alarm, the diverged member is replaced and writes resume`() async throws {
        // Turn off the operator's hash check, so that only the members compare data.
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

/// A member's database file: LMDB for etcd-member, bbolt for etcd.
private struct StoreFile {
    private static let pageSize = 4096

    let path: String
    private let kind: Kind

    init(_ loaded: LoadedCluster, _ member: String) {
        self.init(loaded.kind, in: loaded.data(of: member))
    }

    init(_ kind: Kind, in data: String) {
        self.kind = kind
        path = data + (kind == .ours ? "/member/store/rows.mdb" : "/member/snap/db")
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

    /// Pages 0 and 1 are meta pages. The one with the higher transaction ID is current.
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

    /// Makes upstream etcd treat its WAL as applied up to `index`, as etcd-io/etcd#13766 did.
    func setConsistentIndex(_ index: UInt64) throws {
        var bytes = try readFile(path)
        let value = (0..<8).reversed().map { UInt8(truncatingIfNeeded: index >> (8 * $0)) }
        for key in bytes.ranges(of: Array("consistent_index".utf8)) {
            bytes.replaceSubrange(key.upperBound..<key.upperBound + 8, with: value)
        }
        try Data(bytes).write(to: URL(fileURLWithPath: path))
    }

    /// Overwrites every occurrence of `text`, including those in free pages.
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
    /// Changes a key in one member's database, so that only a comparison shows it.
    fileprivate func falsify(_ member: String) async throws {
        let store = StoreFile(self, member)
        let value = "what everybody holds"
        try await putEventually("shared", value)
        try await eventually("it is in the store") { try store.holds(value) }
        // A commit is complete only once the next has begun. An interrupted one would be replayed
        // with the right value.
        let next = "what comes after that"
        try await putEventually("next", next)
        try await eventually("that is in the store too") { try store.holds(next) }
        try await behindTheOperatorsBack {
            try await end([member])
            if kind == .ours {
                return try removeRecords(of: "shared", inDataDirectory: data(of: member))
            }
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
