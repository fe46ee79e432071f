import EtcdClient
import EtcdProto
import FoundationEssentials
import GRPC
import NIOCore
import NIOPosix
import PKI
import Server
import TestKit
import Testing

extension RunningMembers {
    /// What one etcd-member process accepts and rejects with authentication enabled.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct AuthWireTests {
        private let denied = "permission denied"
        private let invalid = "invalid auth token"

        /// Starts a member with simple tokens, or with JWTs of this algorithm.
        private func start(
            _ cluster: AuthCluster,
            tokens: String = "simple",
            ttl: Int = 300
        ) async throws -> AuthClient {
            var flag = "--auth-token-ttl=\(ttl)"
            if tokens != "simple" {
                let isHMAC = tokens == "HS256"
                let key = try isHMAC ? "secret" : CertificateAuthority.create(name: "jwt").key
                let file = try cluster.write("key", key)
                flag = "--auth-token=jwt,sign-method=\(tokens),priv-key=\(file),ttl=\(ttl)s"
            }
            try cluster.start(0, [flag])
            let anonymous = try await cluster.connect()
            try await anonymous.enableAuth()
            return anonymous
        }

        @Test(arguments: [("3.6", "user name is empty"), ("3.7", "OK")])
        func `AuthStatus needs no auth token with --compatibility=3.7, but does with 3.6`(
            version: String,
            outcome: String
        ) async throws {
            try await AuthCluster.with { cluster in
                try cluster.start(0, ["--compatibility=\(version)"])
                let anonymous = try await cluster.connect()
                try await anonymous.enableAuth()
                let (method, type) = ("Auth/AuthStatus", AuthStatusRequest.self)
                #expect(try await anonymous.outcome(method, type) == outcome)
                #expect(try await anonymous.with(token: "x").outcome(method, type) == invalid)
                let root = try await anonymous.logIn("root")
                let auth: AuthStatusResponse = try await root.call(method, type)
                #expect(auth.enabled && auth.authRevision > 1)
                let status: StatusResponse =
                    try await root.call("Maintenance/Status", StatusRequest.self)
                #expect(status.hasDowngradeInfo)
            }
        }

        @Test(arguments: ["simple", "HS256", "ES256"])
        func `a missing or altered token is rejected`(tokens: String) async throws {
            try await AuthCluster.with { cluster in
                let anonymous = try await start(cluster, tokens: tokens)
                let user = try await anonymous.logIn("u")
                #expect(try await user.put("b") == "OK")
                #expect(
                    try await user.with(token: user.token, as: "authorization").get("b") == "OK"
                )
                #expect(try await anonymous.put("b") == "user name is empty")
                var letters = Array(user.token)
                let middle = letters.count / 2
                letters[middle] = letters[middle] == "a" ? "b" : "a"
                for token in [String(letters), user.token + "999", ""] {
                    #expect(try await user.with(token: token).get("b") == invalid)
                    #expect(try await user.with(token: token).put("b") == invalid)
                }
                let root = try await anonymous.logIn("root")
                let type = AuthUserChangePasswordRequest.self
                let text = #"name:"u" password:"new""#
                #expect(try await root.outcome("Auth/UserChangePassword", type, text) == "OK")
                let stale = tokens == "simple" ? invalid : "revision of auth store is old"
                #expect(try await user.get("b") == stale)
                #expect(try await user.put("b") == stale)
            }
        }

        @Test(arguments: ["simple", "HS256"])
        func `an expired token is rejected`(tokens: String) async throws {
            try await AuthCluster.with { cluster in
                let user = try await start(cluster, tokens: tokens, ttl: 1).logIn("u")
                try await Task.sleep(for: .milliseconds(1_400))
                #expect(try await user.get("b") == invalid)
            }
        }

        @Test func `a JWT from etcd is accepted, but not without its signature`() async throws {
            // Issued to root by etcd 3.5.30, with the HS256 key "secret" and a TTL of 100 years.
            let claims = "eyJleHAiOjQ5NTE4Nzg4MTcsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6InJvb3QifQ"
            let signature = "vm6hrSOEOieAXNLhZWbmwPJ_ozinu1JydYh5tkkNyO8"
            let signed = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.\(claims).\(signature)"
            let algorithmNone = "eyJhbGciOiJub25lIn0.\(claims)."
            try await AuthCluster.with { cluster in
                let anonymous = try await start(cluster, tokens: "HS256")
                for (token, expected) in [(signed, "OK"), (algorithmNone, invalid)] {
                    let client = anonymous.with(token: token)
                    let found = try await client.outcome("Auth/UserList", AuthUserListRequest.self)
                    #expect(found == expected)
                }
            }
        }

        @Test func `key permissions are enforced for puts, ranges, transactions and watches`()
            async throws
        {
            try await AuthCluster.with { cluster in
                let user = try await start(cluster).logIn("u")
                #expect(try await user.put(#"c\377"#) == "OK")
                #expect(try await user.put("d") == denied)
                #expect(try await user.get(#"a\377"#) == denied)
                #expect(try await user.put("w") == "OK")
                #expect(try await user.put("w", "prev_kv:true") == denied)
                let range = #"key:"b" range_end:"d\000" serializable:true"#
                #expect(try await user.outcome("KV/Range", RangeRequest.self, range) == denied)
                for text in [
                    #"failure{request_txn{success{request_put{key:"d"}}}}"#,
                    #"success{request_txn{success{request_range{key:"w"}}}}"#,
                    #"success{request_put{key:"w" prev_kv:true}}"#,
                    #"success{request_range{key:"d"}}"#, #"compare{key:"w"}"#,
                ] {
                    #expect(try await user.outcome("KV/Txn", TxnRequest.self, text) == denied)
                }
                let port = cluster.clientPort(0)
                try await WatchClient.with(port: port, metadata: user.metadata) { watcher in
                    try await watcher.create("b") { $0.rangeEnd = Data([0]) }
                    let reason = "rpc error: code = PermissionDenied desc = etcdserver: \(denied)"
                    #expect(try await watcher.next().cancelReason == reason)
                    try await watcher.create("b") { $0.rangeEnd = Data("d".utf8) }
                    let created = try await watcher.next()
                    #expect(created.created && !created.canceled)
                }
            }
        }

        @Test func `lease operations need permission on the lease's keys, but expiry does not`()
            async throws
        {
            try await AuthCluster.with { cluster in
                let anonymous = try await start(cluster)
                let root = try await anonymous.logIn("root")
                let user = try await anonymous.logIn("u")
                let (grant, type) = ("Lease/LeaseGrant", LeaseGrantRequest.self)
                #expect(try await anonymous.outcome(grant, type, "TTL:9") == "user name is empty")
                #expect(try await root.outcome(grant, type, "ID:1 TTL:2") == "OK")
                #expect(try await root.put("e", "lease:1") == "OK")
                #expect(try await root.outcome(grant, type, "ID:2 TTL:600") == "OK")
                #expect(try await root.put("a", "lease:2") == "OK")
                let keys = "ID:2 keys:true"
                let outcomes = [
                    try await user.put("b", "lease:2"),
                    try await user.outcome("Lease/LeaseRevoke", LeaseRevokeRequest.self, "ID:2"),
                    try await user.outcome(
                        "Lease/LeaseTimeToLive",
                        LeaseTimeToLiveRequest.self,
                        keys
                    ),
                    try await user.outcome(
                        "Lease/LeaseKeepAlive",
                        LeaseKeepAliveRequest.self,
                        "ID:2"
                    ),
                    try await user.outcome("Lease/LeaseLeases", LeaseLeasesRequest.self),
                ]
                #expect(outcomes == Array(repeating: denied, count: 5))
                try await eventually("the lease expires") {
                    let found: RangeResponse = try await root.call(
                        "KV/Range",
                        RangeRequest.self,
                        #"key:"e""#
                    )
                    return found.kvs.isEmpty
                }
            }
        }

        @Test
        func `maintenance RPCs need a user or root, but an anonymous client can probe for quorum`()
            async throws
        {
            try await AuthCluster.with { cluster in
                let anonymous = try await start(cluster)
                let user = try await anonymous.logIn("u")
                let (alarm, list) = ("Maintenance/Alarm", "Cluster/MemberList")
                let outcomes = [
                    try await anonymous.outcome(list, MemberListRequest.self),
                    try await anonymous.outcome(alarm, AlarmRequest.self),
                    try await user.outcome(list, MemberListRequest.self),
                    try await user.outcome(alarm, AlarmRequest.self),
                    try await user.outcome(alarm, AlarmRequest.self, "action:DEACTIVATE"),
                    try await user.outcome("Maintenance/Status", StatusRequest.self),
                    try await user.outcome("Maintenance/Downgrade", DowngradeRequest.self),
                ]
                let empty = "user name is empty"
                #expect(outcomes == [empty, empty, "OK", "OK", denied, "OK", denied])
                let group = MultiThreadedEventLoopGroup.singleton
                let client = EtcdClient(endpoint: cluster.clientURL(0), group: group)
                let status = try? await client.anonymousStatus(timeout: .seconds(10))
                await client.close()
                #expect(status?.hasQuorum == true)
            }
        }

        /// Flags that give member 0 a TLS port, and those for etcdctl to use it as this user.
        private func secure(
            _ cluster: AuthCluster,
            for user: String
        ) throws -> (member: [String], etcdctl: [String]) {
            let authority = try CertificateAuthority.create(name: "test")
            let issued = try authority.issue(
                name: user,
                hosts: ["127.0.0.1"],
                usages: [.server, .client],
                validity: .seconds(3_600)
            )
            let ca = try cluster.write("ca.pem", authority.certificate)
            let certificate = try cluster.write("user.pem", issued.certificate)
            let key = try cluster.write("user.key", issued.key)
            let member = [
                "--listen-client-urls=\(cluster.clientURL(0)),\(cluster.secureURL)",
                "--cert-file=\(certificate)", "--key-file=\(key)", "--trusted-ca-file=\(ca)",
                "--client-cert-auth",
            ]
            let etcdctl = [
                "--endpoints=\(cluster.secureURL)", "--cacert=\(ca)", "--cert=\(certificate)",
                "--key=\(key)",
            ]
            return (member, etcdctl)
        }

        @Test
        func `a follower relays the leader's authentication error for a MemberPromote request`()
            async throws
        {
            let etcdctl = try EtcdRelease.v3_5.tool("etcdctl")
            try await AuthCluster.with { cluster in
                let flags = try secure(cluster, for: "root")
                try cluster.start(0, of: 2, flags.member)
                try cluster.start(1, of: 2)
                let follower = try await cluster.connect(0)
                let leader = try await cluster.connect(1)
                try await eventually("member 1 leads") {
                    let status: StatusResponse =
                        try await leader.call("Maintenance/Status", StatusRequest.self)
                    if status.leader == status.header.memberID { return true }
                    let move = "Maintenance/MoveLeader"
                    let target = "targetID:\(status.header.memberID)"
                    _ = try await follower.outcome(move, MoveLeaderRequest.self, target)
                    return false
                }
                try await follower.enableAuth()
                let run = try await Program.run(
                    etcdctl,
                    flags.etcdctl + ["member", "promote", "1"]
                )
                #expect(run.errors.contains("user name is empty"))
            }
        }

        @Test func `a certificate's common name is the user`() async throws {
            let etcdctl = try EtcdRelease.v3_5.tool("etcdctl")
            try await AuthCluster.with { cluster in
                let flags = try secure(cluster, for: "u")
                try cluster.start(0, flags.member)
                try await cluster.connect().enableAuth()
                let put = flags.etcdctl + ["put"]
                #expect(try await Program.run(etcdctl, put + ["b", "v"]).output == "OK\n")
                #expect(try await Program.run(etcdctl, put + ["d", "v"]).errors.contains(denied))
            }
        }
    }
}

@Suite struct BcryptTests {
    @Test func `bcrypt hashes from etcd are verified, ignoring bytes after the 72nd`() {
        let short = Array("$2a$04$m8DrTST8bzY5IwFAage0OO3VbztYjGVkuokB4p9RVkGWrvqfimztu".utf8)
        #expect(Bcrypt.verify("p\u{E4}ssword", against: short))
        #expect(!Bcrypt.verify("password", against: short))
        let long = Array("$2a$04$YGPUVxzEQgd5jNKbRuCTpuaVLV1DQbo2rgKwb0py6j7Vlb7X0W3CS".utf8)
        #expect(Bcrypt.verify(String(repeating: "x", count: 600), against: long))
        #expect(!Bcrypt.verify(String(repeating: "x", count: 71), against: long))
    }

    @Test
    func `bcrypt hashing rejects a password with a NUL or over 72 bytes instead of truncating it`()
        throws
    {
        let hash = try Bcrypt.hash("pw", cost: 4)
        #expect(hash.starts(with: "$2a$04$".utf8))
        #expect(Bcrypt.verify("pw", against: hash))
        #expect(!Bcrypt.verify("pw\u{0}x", against: hash))
        #expect(!Bcrypt.verify("", against: []))
        for password in ["pw\u{0}x", String(repeating: "x", count: 73)] {
            #expect(throws: (any Error).self) { try Bcrypt.hash(password, cost: 4) }
        }
    }
}
