import EtcdClient
import EtcdProto
import FoundationEssentials
import GRPC
import NIOCore
import NIOHTTP1
import NIOPosix
import Server
import SwiftProtobuf
import TestKit
import Testing

extension RunningMembers {
    /// Leases as clients and peers see them.
    @Suite(.timeLimit(.minutes(3))) struct LeaseTests {
        /// A stream of renewals on one member.
        private struct Renewals {
            let connection: GRPCConnection
            let stream: ClientStream
            var answers: ClientStream.Messages

            init(_ cluster: TestCluster, _ index: Int, _ metadata: Metadata = [:]) async throws {
                connection = try await GRPCConnection.connect(
                    host: "127.0.0.1",
                    port: cluster.clientPort(index),
                    group: MultiThreadedEventLoopGroup.singleton
                )
                stream = await connection.stream(
                    "/etcdserverpb.Lease/LeaseKeepAlive",
                    metadata: metadata
                )
                answers = stream.messages
            }

            func ask(_ id: Int64) async throws {
                var request = LeaseKeepAliveRequest()
                request.id = id
                let bytes: [UInt8] = try request.serializedBytes()
                try await stream.send(ByteBuffer(bytes: bytes))
            }

            mutating func answer() async throws -> LeaseKeepAliveResponse {
                let message = try #require(try await answers.next())
                return try LeaseKeepAliveResponse(serializedBytes: Array(message.readableBytesView))
            }

            /// The connection waits for its streams.
            func end() async {
                stream.cancel()
                await connection.close()
            }

            mutating func renew(_ id: Int64) async throws -> LeaseKeepAliveResponse {
                try await ask(id)
                return try await answer()
            }
        }

        private func status(
            _ body: () async throws -> Void
        ) async -> GRPCStatus? {
            do {
                try await body()
                return nil
            } catch let error as EtcdClientError {
                return error.status
            } catch {
                return error as? GRPCStatus
            }
        }

        private func put(_ key: String, lease: Int64) -> PutRequest {
            var request = PutRequest(key, "v")
            request.lease = lease
            return request
        }

        @Test
        func `leases are granted, queried, listed and revoked through every member`() async throws {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.startAll()
                _ = try await cluster.leader()
                for index in 0..<3 {
                    let client = await cluster.client(index)
                    let grant = try await client.leaseGrant(ttl: 60)
                    #expect(grant.id > 0)
                    #expect(grant.ttl == 60)
                    #expect(grant.header.clusterID != 0 && grant.header.raftTerm > 0)
                    _ = try await client.put(put("b", lease: grant.id))
                    let write = try await client.put(put("a", lease: grant.id))
                    let info = try await client.leaseTimeToLive(grant.id, keys: true)
                    #expect(info.id == grant.id)
                    #expect(info.grantedTtl == 60)
                    #expect((55...59).contains(info.ttl))
                    #expect(info.keys == [Data("a".utf8), Data("b".utf8)])
                    #expect(info.header.memberID != 0)
                    #expect(info.header.revision >= write.header.revision)
                    #expect(try await client.leaseTimeToLive(grant.id).keys == [])
                    #expect(try await client.leaseLeases().leases.map(\.id) == [grant.id])
                    let revocation = try await client.leaseRevoke(grant.id)
                    #expect(revocation.header.revision == write.header.revision + 1)
                    #expect(try await client.range(RangeRequest("a")).count == 0)
                    let gone = try await client.leaseTimeToLive(grant.id)
                    #expect(gone.ttl == -1 && gone.id == grant.id && gone.grantedTtl == 0)
                }
            }
        }

        @Test func `lease errors have etcd's codes and messages`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                let client = await cluster.client(0)
                _ = try await client.leaseGrant(id: 5, ttl: 60)
                let twice = await status { _ = try await client.leaseGrant(id: 5, ttl: 60) }
                #expect(twice?.code == .failedPrecondition)
                #expect(twice?.message == "etcdserver: lease already exists")
                let long = await status { _ = try await client.leaseGrant(ttl: 9_000_000_001) }
                #expect(long?.code == .outOfRange)
                #expect(long?.message == "etcdserver: too large lease TTL")
                let unknown = await status { _ = try await client.leaseRevoke(6) }
                #expect(unknown?.code == .notFound)
                #expect(unknown?.message == "etcdserver: requested lease not found")
                let put = await status { _ = try await client.put(self.put("k", lease: 6)) }
                #expect(put == unknown)
            }
        }

        @Test func `a lease lives while it is renewed through any member, and then expires`()
            async throws
        {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.startAll()
                let leader = try await cluster.leader()
                let client = await cluster.client(leader)
                let grant = try await client.leaseGrant(ttl: 1)
                _ = try await client.put(put("k", lease: grant.id))
                let start = NIODeadline.now()
                for index in 0..<3 {
                    // Waits until this member has applied the put.
                    _ = try await cluster.client(index).range(RangeRequest("k"))
                    var renewals = try await Renewals(cluster, index, ["hasleader": "true"])
                    while NIODeadline.now() < start + TimeAmount.milliseconds(1_200)
                        * (Int64(index) + 1)
                    {
                        let answer = try await renewals.renew(grant.id)
                        #expect(answer.id == grant.id && answer.ttl == 1)
                        #expect(answer.header.revision == 2 && answer.header.memberID != 0)
                        try await Task.sleep(for: .milliseconds(200))
                    }
                    #expect(try await renewals.renew(12_345).ttl == 0)
                    renewals.stream.finish()
                    let end = try await renewals.answers.next()
                    #expect(end == nil)
                    await renewals.end()
                }
                #expect(try await client.range(RangeRequest("k")).count == 1)
                // Renewing an expired lease waits for its revocation.
                var renewals = try await Renewals(cluster, (leader + 1) % 3)
                var answer = try await renewals.renew(grant.id)
                let renewedAt = NIODeadline.now()
                try await Task.sleep(for: .milliseconds(1_100))
                answer = try await renewals.renew(grant.id)
                #expect(answer.ttl == 0)
                #expect(NIODeadline.now() - renewedAt >= .seconds(1))
                #expect(try await client.range(RangeRequest("k")).count == 0)
                await renewals.end()
            }
        }

        @Test func `many lease renewals on one stream get their responses in order`() async throws {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.startAll()
                let leader = try await cluster.leader()
                for index in [leader, (leader + 1) % 3] {
                    let client = await cluster.client(index)
                    // The list is local, so a linearizable read lets a follower catch up first.
                    _ = try await client.range(RangeRequest("k"))
                    let ids = try await client.leaseLeases().leases.map(\.id)
                    #expect(ids.isEmpty)
                    for id in 1...20 as ClosedRange<Int64> {
                        _ = try await client.leaseGrant(id: id, ttl: 60)
                    }
                    var renewals = try await Renewals(cluster, index)
                    // More than may wait at once. The end of the requests must not cut them off.
                    for id in 1...300 as ClosedRange<Int64> { try await renewals.ask(id) }
                    renewals.stream.finish()
                    for id in 1...300 as ClosedRange<Int64> {
                        let answer = try await renewals.answer()
                        #expect(answer.id == id && answer.ttl == (id <= 20 ? 60 : 0))
                    }
                    let end = try await renewals.answers.next()
                    #expect(end == nil)
                    await renewals.end()
                    for id in 1...20 as ClosedRange<Int64> { _ = try await client.leaseRevoke(id) }
                }
            }
        }

        @Test func `bursts of renewals through a follower reuse its connections to the leader`()
            async throws
        {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.startAll()
                let leader = try await cluster.leader()
                _ = try await cluster.client(leader).leaseGrant(id: 1, ttl: 600)
                let suffix = ":" + String(await cluster.peerPort(leader), radix: 16).uppercased()
                // The kernel lists a closed connection for another minute.
                func connections() async throws -> Set<Substring> {
                    let table = try await Program.run("/bin/cat", ["/proc/net/tcp"]).output
                    let rows = table.split(separator: "\n").map { $0.split(separator: " ") }
                    return Set(rows.filter { $0[2].hasSuffix(suffix) }.map { $0[1] })
                }
                var streams: [Renewals] = []
                for _ in 0..<30 { streams.append(try await Renewals(cluster, (leader + 1) % 3)) }
                let before = try await connections()
                try #require(!before.isEmpty)
                for _ in 0..<40 {
                    for stream in streams { try await stream.ask(1) }
                    for index in streams.indices {
                        let answer = try await streams[index].answer()
                        #expect(answer.ttl == 600)
                    }
                }
                let opened = try await connections().subtracting(before).count
                #expect(opened <= 40, "a burst needs at most 30")
                for stream in streams { await stream.end() }
            }
        }

        @Test func `a lease survives the leader's crash, and a follower's keep-alives continue`()
            async throws
        {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.startAll()
                let leader = try await cluster.leader()
                let other = (leader + 1) % 3
                let client = await cluster.client(other)
                let grant = try await client.leaseGrant(ttl: 2)
                _ = try await client.put(put("k", lease: grant.id))
                var renewals = try await Renewals(cluster, other)
                #expect(try await renewals.renew(grant.id).ttl == 2)
                await cluster.kill(leader)
                // A renewal sent without a leader completes once one is elected.
                #expect(try await renewals.renew(grant.id).ttl == 2)
                #expect(try await client.leaseTimeToLive(grant.id, keys: true).keys.count == 1)
                await renewals.end()
            }
        }

        @Test
        func `keep-alive streams that require a leader fail when there is none`() async throws {
            try await TestCluster.with(size: 2) { cluster in
                try await cluster.startAll()
                let leader = try await cluster.leader()
                let other = 1 - leader
                var open = try await Renewals(cluster, other, ["hasleader": "true"])
                #expect(try await open.renew(1).ttl == 0)
                await cluster.kill(leader)
                let ended = await status { _ = try await open.answers.next() }
                #expect(ended?.message == "etcdserver: no leader")
                #expect(ended?.code == .unavailable)
                var late = try await Renewals(cluster, other, ["hasleader": "true"])
                let refused = await status { _ = try await late.answers.next() }
                #expect(refused?.message == "etcdserver: no leader")
                await open.end()
                await late.end()
            }
        }

        @Test func `the peer port's lease endpoints respond as etcd's do`() async throws {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.startAll()
                let leader = try await cluster.leader()
                let grant = try await cluster.client(leader).leaseGrant(ttl: 60)
                func ask(_ path: String, _ message: some Message, _ index: Int) async throws
                    -> PlainHTTP.Answer
                {
                    try await PlainHTTP.get(
                        path,
                        port: cluster.peerPort(index),
                        method: .POST,
                        body: try message.serializedBytes()
                    )
                }
                var renewal = LeaseKeepAliveRequest()
                renewal.id = grant.id
                let renewed = try await ask("/leases", renewal, leader)
                #expect(renewed.status == 200)
                #expect(renewed.headers.first(name: "content-type") == "application/protobuf")
                let elsewhere = try await ask("/leases", renewal, (leader + 1) % 3)
                #expect(elsewhere.status == 400)
                #expect(elsewhere.body == "not a primary lessor\n")
                renewal.id = 99
                let unknown = try await ask("/leases", renewal, leader)
                #expect(unknown.status == 404 && unknown.body == "lease not found\n")

                var inquiry = LeasepbLeaseInternalRequest()
                let empty = try await ask("/leases/internal", inquiry, leader)
                #expect(empty.status == 400)
                inquiry.leaseTimeToLiveRequest.id = 99
                #expect(try await ask("/leases/internal", inquiry, leader).status == 404)
                inquiry.leaseTimeToLiveRequest.id = grant.id
                #expect(try await ask("/leases/internal", inquiry, leader).status == 200)
                #expect(try await ask("/leases/internal", inquiry, (leader + 1) % 3).status == 500)

                let port = await cluster.peerPort(leader)
                var ids = ByteBuffer()
                ids.writeMultipleIntegers(grant.id, Int64(99))
                for (index, count) in [(leader, 32), ((leader + 1) % 3, 0)] {
                    let batch = try await PlainHTTP.get(
                        "/leases/batch",
                        port: cluster.peerPort(index),
                        method: .POST,
                        body: Array(buffer: ids)
                    )
                    #expect(batch.status == 200)
                    #expect(batch.headers.first(name: "content-length") == "\(count)")
                }
                let read = try await PlainHTTP.get("/leases", port: port)
                #expect(read.status == 405 && read.body == "Method Not Allowed\n")
                let garbage = try await PlainHTTP.get(
                    "/leases",
                    port: port,
                    method: .POST,
                    body: [0xFF, 0xFF]
                )
                #expect(garbage.status == 400)
                #expect(garbage.body == "error unmarshalling request\n")
            }
        }
    }
}
