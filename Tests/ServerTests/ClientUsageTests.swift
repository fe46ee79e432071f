import EtcdProto
import GRPC
import NIOCore
import NIOPosix
import Server
import SwiftProtobuf
import TestKit
import Testing

@Suite struct ClientLedgerTests {
    private let ledger = ClientLedger()

    private func add(_ requests: Int, by user: String) {
        var counts = ClientCounts()
        counts.requests = requests
        ledger.account(of: ClientName(user: user, address: "10.0.0.1")).add(counts)
    }

    @Test func `per-client usage tracking has a size limit, and still tracks a new, busy client`() {
        for number in 0..<20_000 {
            add(1, by: "user-\(number)")
            if number >= 10_000, number.isMultiple(of: 100) { add(5, by: "busy") }
        }
        let usage = ledger.usage(watches: [:], leases: [:])
        #expect(usage.count <= ClientLedger.maxClients)
        #expect(usage.first { $0.user == "busy" }?.requests == 500)
        #expect(usage.reduce(0) { $0 + $1.requests } == 20_500)
        #expect(ledger.countsByUser.count == ClientLedger.maxUsers + 1)
        #expect(ledger.countsByUser.values.reduce(0) { $0 + $1.requests } == 20_500)
    }

    @Test
    func `an idle client drops out of the top command's list, but the metrics keep its count`() {
        add(3, by: "shop")
        ledger.beginPeriod()
        add(4, by: "shop")
        #expect(ledger.usage(watches: [:], leases: [:]).map(\.requests) == [7])
        for _ in 0..<2 { ledger.beginPeriod() }
        #expect(ledger.usage(watches: [:], leases: [:]).isEmpty)
        #expect(ledger.countsByUser["shop"]?.requests == 7)
    }

    @Test func `a key's unprintable bytes are escaped`() {
        #expect(KeyText.escaped(Array("/café/a b".utf8)) == "/café/a b")
        let bytes: [UInt8] = [0, 10, 0x5C, 0xFF, 0xC3, 0x41, 0xE2, 0x80, 0xAE, 0xF0]
        #expect(KeyText.escaped(bytes) == #"\x00\x0a\\\xff\xc3A\xe2\x80\xae\xf0"#)
    }
}

extension RunningMembers {
    @Suite(
        .timeLimit(.minutes(1)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct ClientUsageTests {
        private func top(_ client: AuthClient) async throws -> [ClientUsage] {
            let bytes = try await client.connection.unary(
                "/etcdmember.Clients/Top",
                [],
                metadata: client.metadata,
                timeout: .seconds(10)
            )
            return try TopResponse(serializedBytes: bytes).clients
        }

        @Test
        func `a listener on 0.0.0.0 serves IPv4 and IPv6, and the Top RPC shows each address`()
            async throws
        {
            let hasIPv6 = try System.enumerateDevices().contains { $0.address?.ipAddress == "::1" }
            try await AuthCluster.with { cluster in
                let port = cluster.clientPort(0)
                try cluster.start(0, ["--listen-client-urls=http://0.0.0.0:\(port)"])
                let client = try await cluster.connect()
                var expected: Set<String> = ["127.0.0.1"]
                if hasIPv6 {
                    let group = MultiThreadedEventLoopGroup.singleton
                    let other = try await GRPCConnection.connect(
                        host: "::1",
                        port: port,
                        group: group
                    )
                    #expect(try await AuthClient(connection: other).put("a") == "OK")
                    await other.close()
                    expected.insert("::1")
                }
                let addresses = try await top(client).map { $0.address }
                #expect(Set(addresses) == expected)
            }
        }

        @Test(arguments: [0, 2])
        func `the root-only Top RPC and the metrics report a user's requests and watches`(
            threads: Int
        )
            async throws
        {
            try await AuthCluster.with { cluster in
                try cluster.start(0, ["--client-threads=\(threads)"])
                let anonymous = try await cluster.connect()
                try await anonymous.enableAuth()
                let user = try await anonymous.logIn("u")
                _ = try? await anonymous.logIn("u", password: "outdated")
                // A request's time adds to its weight, so these must outweigh a slow put of "a".
                let value = #"value:"\#(String(repeating: "x", count: 1 << 20))""#
                for key in ["b/hot/1", "b/hot/2/x", "b/hot/3"] {
                    _ = try await user.put(key, value)
                }
                _ = try await user.put("a")
                for id in 1...2 {
                    let lease = "TTL:60 ID:\(id)"
                    _ = try await user.outcome("Lease/LeaseGrant", LeaseGrantRequest.self, lease)
                }
                _ = try await user.outcome("Lease/LeaseRevoke", LeaseRevokeRequest.self, "ID:1")
                await #expect(throws: GRPCStatus.self) { try await top(user) }
                await #expect(throws: GRPCStatus.self) { try await top(anonymous) }

                let (port, root) = (cluster.clientPort(0), try await anonymous.logIn("root"))
                try await WatchClient.with(port: port, metadata: user.metadata) { watcher in
                    for _ in 0..<3 {
                        try await watcher.create("b/hot/1")
                        _ = try await watcher.next()
                    }
                    let row = try #require(try await top(root).first { $0.user == "u" })
                    #expect(row.address == "127.0.0.1" && row.hottestPrefix == "b/hot/")
                    #expect((row.requests, row.errors, row.logins) == (12, 2, 2))
                    #expect((row.watches, row.leases) == (3, 1))
                    #expect(row.receivedBytes > 0 && row.sentBytes > 0 && row.seconds > 0)
                    let scrape = try await Scrape(port: port)
                    #expect(scrape.sum("etcd_server_user_requests_total", ["user": "u"]) == 12)
                    #expect(scrape.sum("etcd_server_user_watches", ["user": "u"]) == 3)
                }
            }
        }

        @Test func `a watch ends when its user may no longer read its keys`() async throws {
            try await AuthCluster.with { cluster in
                try cluster.start()
                let anonymous = try await cluster.connect()
                try await anonymous.enableAuth()
                let (user, root) = (
                    try await anonymous.logIn("u"), try await anonymous.logIn("root")
                )
                func revoke(_ keys: String) async throws {
                    let type = AuthRoleRevokePermissionRequest.self
                    _ = try await root.outcome(
                        "Auth/RoleRevokePermission",
                        type,
                        "role:'r' \(keys)"
                    )
                }
                try await WatchClient.with(port: cluster.clientPort(0), metadata: user.metadata) {
                    try await $0.create("b")
                    _ = try await $0.next()
                    try await revoke("key:'w'")
                    _ = try await root.put("b")
                    #expect(try await $0.next().events.count == 1)
                    try await revoke("key:'b' range_end:'d'")
                    #expect(await $0.end().code == .permissionDenied)
                }
            }
        }

        @Test
        func `slow-request and write logs include the user name, but not the value written`()
            async throws
        {
            try await AuthCluster.with { cluster in
                let flags = [
                    "--write-log-prefixes=b%2C,w", "--log-format=console", "--log-level=warn",
                    "--warning-apply-duration=1ns",
                ]
                let member = try cluster.start(0, flags)
                try await cluster.connect().enableAuth()
                let user = try await cluster.connect().logIn("u")
                _ = try await user.put("b-unlogged")
                _ = try await user.put(#"b,\377\n"#, #"value:"secret""#)
                _ = try await user.get("c")
                let range = #"key:"b" range_end:"c""#
                _ = try await user.outcome("KV/DeleteRange", DeleteRangeRequest.self, range)
                try await eventually("the deletion is logged") {
                    member.errors.contains(#""deleted":"#)
                }
                let lines = member.errors.split(separator: "\n")
                #expect(lines.contains { $0.contains("read-only range") && $0.hasSuffix("user=u") })
                let writes = lines.filter { $0.hasPrefix("{") }
                try #require(writes.count == 2, "\(lines)")
                #expect(writes[0].contains(#""msg":"write","user":"u","address":"127.0.0.1:"#))
                let key = #""b,\\xff\\x0a""#
                #expect(writes[0].hasSuffix(#""operation":"put","key":\#(key),"revision":3}"#))
                let end = #""key":"b","rangeEnd":"c","deleted":1,"keys":[\#(key)],"revision":4}"#
                #expect(writes[1].hasSuffix(end))
                #expect(!member.errors.contains("secret"))
            }
        }
    }
}
