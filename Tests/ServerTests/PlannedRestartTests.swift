import DiskIO
import EtcdProto
import GRPC
import TestKit
import Testing

extension RunningMembers {
    @Suite(
        .timeLimit(.minutes(2)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct PlannedRestartTests {
        private let invalid = "invalid auth token"

        @Test
        func `a single member's auth tokens survive a restart, and are stored only as digests`()
            async throws
        {
            try await AuthCluster.with { cluster in
                try cluster.start()
                let anonymous = try await cluster.connect()
                try await anonymous.enableAuth()
                let token = try await anonymous.logIn("u").token
                try await cluster.stop(0)
                let (disk, wal) = (FileDisk(), cluster.path("m0/member/wal"))
                let segments = try disk.list(wal).filter { $0.hasSuffix(".wal") }
                for path in segments.map({ "\(wal)/\($0)" }) + [cluster.path("m0/member/logins")] {
                    let file = try disk.open(path, .read)
                    defer { file.close() }
                    let bytes = try file.read(at: 0, count: 64 << 10)
                    let hasDigest = bytes.firstRange(of: Array("sha256.".utf8)) != nil
                    let hasSecret = bytes.firstRange(of: Array(token.utf8.prefix(16))) != nil
                    #expect(hasDigest && !hasSecret, "\(path)")
                }
                try cluster.start()
                #expect(try await cluster.connect().with(token: token).put("b") == "OK")

                try await cluster.stop(0)
                _ = try cluster.write("m0/member/logins", "damaged")
                try cluster.start()
                #expect(try await cluster.connect().with(token: token).put("b") == invalid)
            }
        }

        @Test
        func `using an auth token on one member keeps it from expiring on another`() async throws {
            try await AuthCluster.with { cluster in
                for index in 0..<2 { try cluster.start(index, of: 2, ["--auth-token-ttl=3"]) }
                let (first, second) = (try await cluster.connect(0), try await cluster.connect(1))
                try await first.enableAuth()
                let (busy, idle) = (try await first.logIn("u"), try await first.logIn("u"))
                for _ in 0..<20 {
                    #expect(try await busy.get("b") == "OK")
                    try await Task.sleep(for: .milliseconds(200))
                }
                #expect(try await second.with(token: busy.token).get("b") == "OK")
                #expect(try await second.with(token: idle.token).get("b") == invalid)
            }
        }

        @Test(arguments: [0, 2])
        func `only an idle watch gets a progress notification before a shutdown`(threads: Int)
            async throws
        {
            try await AuthCluster.with { cluster in
                try cluster.start(0, ["--client-threads=\(threads)"])
                let client = try await cluster.connect()
                try await WatchClient.with(port: cluster.clientPort(0)) { watcher in
                    try await watcher.create("busy")
                    try await watcher.create("future") { $0.startRevision = 100 }
                    try await watcher.create("quiet")
                    for _ in 0..<3 { #expect(try await watcher.next().created) }
                    #expect(try await client.put("busy") == "OK")
                    #expect(try await watcher.next().events.count == 1)
                    try await cluster.stop(0)
                    let progress = try await watcher.next()
                    #expect(progress.watchID == 2 && progress.events.isEmpty)
                    #expect(progress.header.revision == 2)
                    #expect(await watcher.end().code == .unavailable)
                }
            }
        }
    }
}
