import DiskIO
import EtcdProto
import GRPC
import Glibc
import Keyspace
import KeyspaceDoubles
import Member
import NIOHTTP1
import Server
import TestKit
import Testing

extension RunningMembers {
    /// Authentication across restores, snapshots, restarts and members of other kinds.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct AuthReplicationTests {
        /// Restores an empty snapshot as member 0, with `--set-root-users`.
        ///
        /// - Parameter others: The file of `--set-users`.
        private func restore(
            _ cluster: AuthCluster,
            users: String,
            others: String? = nil
        ) async throws -> Program.Outcome {
            let file = try FileDisk().open(cluster.path("empty.db"), .create)
            _ = try SnapshotFile.save(try MemoryBackend().openView(), to: file)
            file.close()
            let list = try cluster.write("users", users)
            var command = ["snapshot", "restore", file.path, "--set-root-users=\(list)"]
            if let others { command.append("--set-users=\(try cluster.write("others", others))") }
            let program = try #require(Programs.member)
            return try await Program.run(program, command + cluster.identityFlags(0, of: 1))
        }

        @Test(arguments: [true, false])
        func `etcd and etcd-member in one cluster share auth tokens and deny the same puts`(
            isCurrent: Bool
        ) async throws {
            let etcd = try isCurrent ? CurrentEtcd.tool("etcd") : EtcdRelease.v3_5.tool("etcd")
            try await AuthCluster.with { cluster in
                try cluster.start(0, of: 2)
                try cluster.start(1, of: 2, program: etcd)
                let members = [try await cluster.connect(0), try await cluster.connect(1)]
                try await members[0].enableAuth()
                // etcd 3.5.1 accepts only the tokens of releases like itself.
                let first = members[isCurrent ? 0 : 1]
                // Until etcd has sent it a request, etcd-member logs digests that etcd cannot use.
                try await eventually("etcd accepts a new token") {
                    let user = members[1].with(token: try await first.logIn("u").token)
                    _ = try await members[1].logIn("u")
                    return try await user.put("d") == "permission denied"
                }
                for (issuer, other) in [(first, members[1]), (members[1], members[0])] {
                    let user = other.with(token: try await issuer.logIn("u").token)
                    // Current etcd does not wait until it has applied the token's entry.
                    _ = try await other.logIn("u")
                    #expect(try await user.put("b") == "OK")
                    #expect(try await user.put("d") == "permission denied")
                }
                for member in members {
                    let root = try await member.logIn("root")
                    let status: AuthStatusResponse = try await root.call(
                        "Auth/AuthStatus",
                        AuthStatusRequest.self
                    )
                    #expect(status.authRevision == 8)
                    #expect(status.header.revision == 3)
                }
            }
        }

        /// A restored log starts after its snapshot, so the member that joins is sent one.
        @Test(arguments: [false, true])
        func `users and auth tokens reach a new member by snapshot and survive its restart`(
            isUpstream: Bool
        ) async throws {
            let program: String? = try isUpstream ? EtcdRelease.v3_5.tool("etcd") : nil
            try await AuthCluster.with { cluster in
                let restored = try await restore(cluster, users: "root:a:b\nadmin:pw\n")
                try #require(restored.status == 0, "\(restored.errors)")
                try cluster.start()
                let root = try await cluster.connect().logIn("root", password: "a:b")
                let peer = #"peerURLs:"\#(cluster.peerURL(1))""#
                let added = try await root.outcome("Cluster/MemberAdd", MemberAddRequest.self, peer)
                try #require(added == "OK")
                // etcd 3.5.1 rejects all tokens between such a snapshot and its next start.
                for servesTokens in [!isUpstream, true] {
                    let flags = ["--initial-cluster-state=existing"]
                    try cluster.start(1, of: 2, program: program, flags)
                    let joined = try await cluster.connect(1)
                    #expect(try await joined.get("a") == "user name is empty")
                    if !isUpstream {
                        #expect(try await joined.with(token: root.token).put("a") == "OK")
                    }
                    if servesTokens { #expect(try await joined.logIn("admin").put("a") == "OK") }
                    try await cluster.stop(1)
                }
            }
        }

        @Test(arguments: [
            (#"{"users":[{"name":"a","password":"hunter2"}]}"#, ".users[0].role is missing"),
            (#"{"users":"hunter2"}"#, ".users has the wrong type"),
            (#"{"deletedUsers":["root"]}"#, "names root"), ("a:hunter2", "is not JSON"),
        ])
        func `an invalid --set-users file is reported without its contents`(
            text: String,
            problem: String
        ) async throws {
            try await AuthCluster.with { cluster in
                let outcome = try await restore(cluster, users: "root:pw\n", others: text)
                #expect(outcome.status == ExitCode.configuration.rawValue)
                #expect(outcome.errors.contains(problem) && !outcome.errors.contains("hunter2"))
            }
        }

        @Test
        func `an invalid line in the users file is reported without its contents`() async throws {
            try await AuthCluster.with { cluster in
                let outcome = try await restore(cluster, users: "root:pw\nhunter2\n")
                #expect(outcome.status == ExitCode.configuration.rawValue)
                #expect(outcome.errors.contains("line 2") && !outcome.errors.contains("hunter2"))
                #expect(try FileDisk().status(cluster.path("m0")) == nil)
            }
        }

        @Test
        func `a member refuses to start on auth-enabled data from a release that ignored auth`()
            async throws
        {
            try await AuthCluster.with { cluster in
                let restored = try await restore(cluster, users: "root:pw\n")
                try #require(restored.status == 0, "\(restored.errors)")
                let old = #"{"name":"m0","member_id":"1","cluster_id":"2"}"#
                let stamp = try cluster.write("m0/identity.json", old)
                let member = try cluster.start()
                #expect(try await member.waitForExit() == ExitCode.configuration.rawValue)
                #expect(member.errors.contains("release that did not enforce it"))
                #expect(try FileDisk().read(stamp) == Array(old.utf8))
            }
        }

        @Test func `a majority adds a user while a peer has been down since the member started`()
            async throws
        {
            try await AuthCluster.with { cluster in
                for index in 0..<3 { try cluster.start(index, of: 3) }
                let first = try await cluster.connect(0)
                try await eventually("every member has published its client URLs") {
                    let list: MemberListResponse = try await first.call(
                        "Cluster/MemberList",
                        MemberListRequest.self
                    )
                    return list.members.allSatisfy { !$0.clientUrls.isEmpty }
                }
                for index in [2, 1, 0] { try await cluster.stop(index, signal: SIGKILL) }

                for index in 0..<2 { try cluster.start(index, of: 3) }
                let client = try await cluster.connect(0)
                let user = #"name:"u" password:"pw""#
                let added = try await client.outcome("Auth/UserAdd", AuthUserAddRequest.self, user)
                #expect(added == "OK")
            }
        }
    }
}
