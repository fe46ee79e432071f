import EtcdProto
import Member
import NIOHTTP1
import Raft
import Server
import TestKit
import Testing

extension RunningMembers {
    /// HTTP/1.1 on both ports of a running member.
    @Suite(.timeLimit(.minutes(2))) struct PortTests {
        private func peer(of member: MemberServer, from id: UInt64 = 0xb) -> PeerIdentity {
            PeerIdentity(
                memberID: MemberID(rawValue: id),
                clusterID: member.identity.clusterID,
                version: ServerVersion(major: 3, minor: 5, patch: 1),
                peerURLs: ["http://127.0.0.1:1"]
            )
        }

        @Test func `the health, livez and readyz endpoints report a healthy member`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                _ = try await cluster.leader()
                let port = await cluster.clientPort(0)
                for uri in ["/health", "/health?serializable=true", "/health?exclude=NOSPACE"] {
                    let answer = try await PlainHTTP.get(uri, port: port)
                    #expect(answer.status == 200)
                    #expect(answer.body == #"{"health":"true","reason":""}"#)
                }
                #expect(try await PlainHTTP.get("/livez", port: port).body == "ok\n")
                let ready = try await PlainHTTP.get("/readyz?verbose", port: port)
                #expect(ready.body.contains("[+]linearizable_read ok"))
                let single = try await PlainHTTP.get("/readyz/non_learner?verbose", port: port)
                #expect(single.body == "[+]non_learner ok\nok\n")
                #expect(try await PlainHTTP.get("/livez/non_learner", port: port).status == 404)
                #expect(try await PlainHTTP.get("/nothing", port: port).status == 404)
                #expect(try await PlainHTTP.get("/health", port: port, method: .POST).status == 405)
            }
        }

        @Test func `a member without a quorum says that it has no leader`() async throws {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.start(0)
                let port = await cluster.clientPort(0)
                let answer = try await PlainHTTP.get("/health", port: port)
                #expect(answer.status == 503)
                #expect(answer.body == #"{"health":"false","reason":"RAFT NO LEADER"}"# + "\n")
                let local = try await PlainHTTP.get("/health?serializable=true", port: port)
                #expect(local.status == 200)
            }
        }

        @Test func `the peer port rejects large bodies for unknown paths and other clusters`()
            async throws
        {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                let port = await cluster.peerPort(0)
                let large = [UInt8](repeating: 0, count: 1 << 20)
                let nonsense = try await PlainHTTP.get("/nonsense", port: port, body: large)
                #expect(nonsense.status == 413)
                let stranger = try await PlainHTTP.get(
                    "/raft",
                    port: port,
                    method: .POST,
                    headers: ["X-Etcd-Cluster-ID": "1", "X-Server-Version": "3.5.1"],
                    body: large
                )
                #expect(stranger.status == 412)
            }
        }

        @Test func `the peer port lists the cluster's members`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                _ = try await cluster.leader()
                let member = try await cluster.member(0)
                let port = await cluster.peerPort(0)
                let answer = try await PlainHTTP.get("/members", port: port)
                #expect(
                    answer.headers.first(name: "X-Etcd-Cluster-ID")
                        == member.identity.clusterID.description
                )
                let members = try MemberInfo.list(json: Array(answer.body.utf8))
                #expect(members.map(\.id) == [member.identity.memberID])
                let probe = try await PlainHTTP.get("/raft/probing", port: port)
                #expect(probe.body.hasPrefix(#"{"OK":true,"Now":"2"#))
                #expect(try await PlainHTTP.get("/version", port: port).status == 200)
            }
        }

        @Test func `POSTed Raft messages are accepted or rejected as in etcd`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                let member = try await cluster.member(0)
                let port = await cluster.peerPort(0)
                let sender = peer(of: member)
                let message = Message(
                    kind: .heartbeatResponse,
                    to: NodeID(rawValue: member.identity.memberID.rawValue),
                    from: NodeID(rawValue: 0xb),
                    term: Term(rawValue: 1)
                )
                func post(_ headers: HTTPHeaders, _ body: [UInt8]) async throws -> PlainHTTP.Answer
                {
                    try await PlainHTTP.get(
                        "/raft",
                        port: port,
                        method: .POST,
                        headers: headers,
                        body: body
                    )
                }
                #expect(try await post(sender.headers(), message.encoded()).status == 204)
                #expect(try await post(sender.headers(), [255, 255]).status == 400)
                var foreign = sender.headers()
                foreign.replaceOrAdd(name: "X-Etcd-Cluster-ID", value: "1")
                let refused = try await post(foreign, message.encoded())
                #expect(refused.status == 412)
                #expect(refused.body == "cluster ID mismatch\n")
                #expect(try await PlainHTTP.get("/raft", port: port).status == 405)
                let snapshot = try await PlainHTTP.get(
                    "/raft/snapshot",
                    port: port,
                    method: .POST,
                    headers: sender.headers()
                )
                #expect(snapshot.status == 400)
                #expect(snapshot.body == "request body ends before the snapshot data\n")
            }
        }

        @Test
        func `a truncated or oversized snapshot from a peer is rejected, and its data is deleted`()
            async throws
        {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                let member = try await cluster.member(0)
                let port = await cluster.peerPort(0)
                let directory = await cluster.dataDirectory(0) + "/member"
                let message = Message(
                    kind: .snapshot,
                    to: NodeID(rawValue: member.identity.memberID.rawValue),
                    from: NodeID(rawValue: 0xb),
                    term: Term(rawValue: 99),
                    snapshot: Snapshot(index: LogIndex(rawValue: 99), term: Term(rawValue: 99))
                ).encoded()
                let length = (0..<8).reversed().map {
                    UInt8(truncatingIfNeeded: message.count >> ($0 * 8))
                }
                func post(size: Int64) async throws -> String {
                    var headers = peer(of: member).headers()
                    headers.add(name: "X-Etcd-Member-Database-Size", value: "\(size)")
                    return try await PlainHTTP.get(
                        "/raft/rows",
                        port: port,
                        method: .POST,
                        headers: headers,
                        body: length + message + [0]
                    ).body
                }
                #expect(try await post(size: .max).contains("not enough free space"))
                for _ in 0..<2 {
                    try await eventually("a snapshot is admitted") {
                        try await post(size: 1).contains("it is truncated")
                    }
                }
                try await eventually("its rows are removed") {
                    !fileNames(in: directory).contains("store.incoming")
                }
            }
        }

        @Test func `only cluster members can open Raft streams`() async throws {
            try await TestCluster.with(size: 3) { cluster in
                try await cluster.start(0)
                try await cluster.start(1)
                _ = try await cluster.leader()
                let member = try await cluster.member(0)
                let port = await cluster.peerPort(0)
                let known = try await cluster.member(1).identity.memberID
                let headers = peer(of: member, from: known.rawValue).headers(
                    to: member.identity.memberID
                )
                let open = try await PlainHTTP.get(
                    "/raft/stream/msgapp/\(known)",
                    port: port,
                    headers: headers
                )
                #expect(open.status == 200)
                #expect(open.headers.first(name: "X-Server-Version")?.hasPrefix("3.5.") == true)
                let stranger = try await PlainHTTP.get(
                    "/raft/stream/message/e",
                    port: port,
                    headers: headers
                )
                #expect(stranger.status == 404)
                #expect(stranger.body == "error sender not found\n")
            }
        }
    }
}
