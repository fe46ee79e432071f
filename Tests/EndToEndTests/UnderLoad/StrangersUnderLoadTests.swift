import Foundation
import TestKit
import Testing

/// A user runs `etcdctl member add` behind the operator's back.
extension EndToEndTests.HealingUnderLoadTests {
    @Test(.nightly)
    func `a manually added voter counts towards the quorum until the user removes it`() async throws
    {
        try await LoadedCluster.each(Kind.firstOrAll(Kind.all), replicas: 2) { loaded in
            let folder = try TemporaryDirectory("stranger")
            defer { folder.remove() }
            let theirs = Machine(
                loaded.kind,
                number: 7,
                ports: freePorts(2)[0..<2],
                folder: folder.path,
                flags: loaded.kind == .ours ? ["--compatibility=3.7"] : []
            )
            let added = try await loaded.member("add", theirs.name, "--peer-urls=\(theirs.peer)")
            let initial = try #require(
                added.split(separator: "\n").first { $0.hasPrefix("ETCD_INITIAL_CLUSTER=") }
            )
            try theirs.start(String(initial.split(separator: "\"")[1]), state: "existing")
            try await theirs.waitUntilServing()
            try await loaded.told("UnknownMember", "3 of 3 members are healthy")

            // The unmanaged voter preserves the quorum, so only the lost member is replaced.
            try loaded.wipe("quickstart-1")
            try await loaded.told("quickstart-2", "3 of 3 members are healthy")
            #expect(try loaded.status()["incarnation"] as? Int == 1)

            let list = try await loaded.cluster.etcdctl("member", "list")
            let line = try #require(list.split(separator: "\n").first { $0.contains(theirs.name) })
            let id = String(try #require(line.split(separator: ",").first))
            _ = try await loaded.member("remove", id)
            try await loaded.settle(as: LoadedCluster.names(0, 2))
            try await theirs.waitForEnd()
        }
    }

    /// The existing member needs the new one's vote as soon as it is added.
    @Test
    func `an unstarted voter that was added to a one-member cluster is removed`() async throws {
        try await LoadedCluster.each(Kind.all, replicas: 1) { loaded in
            let url = "http://127.0.0.1:\(freePorts(1)[0])"
            _ = try await loaded.member("add", "nobody", "--peer-urls=\(url)")
            try await loaded.told("which never started", url)
            try await loaded.progress()
            try await loaded.settle(with: 1)
        }
    }
}

extension LoadedCluster {
    /// Retries `etcdctl member`, which etcd refuses until all members have been connected for five
    /// seconds.
    fileprivate func member(_ arguments: String...) async throws -> String {
        var output = ""
        try await eventually("member \(arguments)", within: .seconds(30)) {
            let outcome = try await self.cluster.etcdctl(["member"] + arguments)
            output = outcome.output
            return outcome.status == 0
        }
        return output
    }
}
