import DiskIO
import EtcdClient
import EtcdProto
import FoundationEssentials
import NIOCore
import PKI
import Server
import TestKit
import Testing

extension RunningMembers {
    /// Real processes that reach each other over TLS and Unix sockets.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct PeerTLSTests {
        @Test
        func `the peer port requires a peer CA-signed certificate naming the caller's address`()
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            try bed.issue("elsewhere", by: bed.peerCA, hosts: ["192.0.2.1"])
            let members = bed.peerURL() + "/members"
            let trust = ["--cacert", "peer-ca.crt"]
            let strict = try bed.start(TLSTestbed.mutualFlags)
            try await strict.expectReady()
            #expect(try await bed.status(members, presenting: "peer", trust) == 200)
            let refused: [String?] = [nil, "client", "elsewhere"]
            for name in refused {
                #expect(try await bed.status(members, presenting: name, trust) == 0)
            }
            #expect(try await bed.status(bed.peerURL(scheme: "http") + "/members") == 0)
            try await strict.expectLine("rejected connection on peer endpoint")
            strict.killAndWait()

            let skip = "--experimental-peer-skip-client-san-verification"
            try await bed.start(TLSTestbed.mutualFlags + [skip]).expectReady()
            #expect(try await bed.status(members, presenting: "elsewhere", trust) == 200)
            #expect(try await bed.status(members, presenting: "client", trust) == 0)
        }

        @Test
        func `--peer-cert-allowed-cn applies to inbound and outbound connections`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            try bed.issue("other", by: bed.peerCA)
            let peers = [bed.peerURL(0), bed.peerURL(1)]
            let own = ["--peer-cert-file=other.crt", "--peer-key-file=other.key"]
            let allowed = ["--peer-cert-allowed-cn=spare,peer"]
            let first = try bed.start(member: 0, peers: peers, TLSTestbed.mutualFlags + allowed)
            let second = try bed.start(member: 1, peers: peers, TLSTestbed.mutualFlags + own)
            try await first.expectLine("client certificate authentication failed")
            try await second.expectLine("remote error: tls: bad certificate")
        }

        @Test func `members join by snapshot and forward requests over mutual TLS`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let peers = [bed.peerURL(0), bed.peerURL(1), bed.peerURL(2)]
            let tuning = [
                "--snapshot-count=50", "--snapshot-catchup-entries=20",
                "--strict-reconfig-check=false",
            ]
            let flags = TLSTestbed.mutualFlags + tuning
            let leader = try bed.start(member: 0, peers: [peers[0]], flags)
            try await leader.expectReady()
            let large = String(repeating: "x", count: 1_200_000)
            let lease = try await bed.call(bed.clientURL()) { (client: EtcdClient) -> Int64 in
                _ = try await client.put(PutRequest("large0", large))
                for number in 0..<130 {
                    _ = try await client.put(PutRequest("small\(number)", "v"))
                }
                return try await client.leaseGrant(ttl: 600).id
            }
            try await leader.expectLine("compacted Raft logs")
            for index in 1...2 {
                let added = try await bed.call(bed.clientURL()) {
                    try await $0.memberAddLearner(peerURLs: [peers[index]])
                }
                let joining = flags + ["--initial-cluster-state=existing"]
                let learner = try bed.start(member: index, peers: Array(peers[...index]), joining)
                try await learner.expectLine("applying snapshot")
                // The second promotion goes through a follower.
                let id = MemberID(rawValue: added.member.id)
                try await eventually("learner \(index) is promoted") {
                    let promoted = try? await bed.call(bed.clientURL(index - 1)) {
                        try await $0.memberPromote(id)
                    }
                    return promoted != nil
                }
                try await bed.expectReplication(from: bed.clientURL(index), to: bed.clientURL())
            }
            let remaining = try await bed.call(bed.clientURL(2)) {
                try await $0.leaseTimeToLive(lease)
            }
            #expect(remaining.grantedTtl == 600)
            let copied = try await bed.call(bed.clientURL(2)) {
                try await $0.range(RangeRequest("large0", serializable: true))
            }
            #expect(copied.kvs.first?.value.count == 1_200_000)
        }

        @Test(arguments: ["https", "http", "auto"])
        func `etcd-member and upstream etcd replicate to each other in one TLS cluster`(
            mode: String
        ) async throws {
            let etcd = try EtcdRelease.v3_5.tool("etcd")
            let bed = try TLSTestbed()
            defer { bed.stop() }
            // With `http`, a member whose own peer URL is plaintext dials TLS.
            let peers = [bed.peerURL(0, scheme: mode == "http" ? "http" : "https"), bed.peerURL(1)]
            let peerFlags: [String] = mode == "auto" ? ["--peer-auto-tls"] : TLSTestbed.peerFlags
            let flags = TLSTestbed.clientFlags + peerFlags
            let ours = try bed.start(member: 0, peers: peers, flags)
            let theirs = try bed.start(member: 1, peers: peers, program: etcd, flags)
            try await ours.expectReady()
            try await theirs.expectReady()
            try await bed.expectReplication(from: bed.clientURL(0), to: bed.clientURL(1))
            try await bed.expectReplication(from: bed.clientURL(1), to: bed.clientURL(0))
        }

        @Test
        func `a member serves clients and peers on Unix sockets that a killed process left behind`()
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let peers = ["unix://m0.sock:1", "unixs://localhost:2"]
            let sockets = "unix://plain:1,unixs://" + bed.path("secure.sock")
            let flags = TLSTestbed.mutualFlags + ["--listen-client-urls=" + sockets]
            let plain = ["--unix-socket", "plain:1"]
            let secure = ["--unix-socket", "secure.sock", "--cacert", "client-ca.crt"]
            _ = try bed.start(member: 1, peers: peers, TLSTestbed.mutualFlags)
            let killed = try bed.start(member: 0, peers: peers, flags)
            try await killed.expectReady()
            killed.killAndWait()
            #expect(try FileDisk().list(bed.path("")).contains("m0.sock:1"))

            try await bed.start(member: 0, peers: peers, flags).expectReady()
            let rival = try bed.start(member: 0, peers: peers, flags + ["--data-dir=rival"])
            #expect(rival.wait() == ExitCode.addressInUse.rawValue)
            // Health needs a quorum, so it covers the peer sockets too.
            try await eventually("the member is healthy") {
                try await bed.status("http://localhost/health", plain) == 200
            }
            #expect(try await bed.status("https://localhost/version", secure) == 200)
            #expect(try await bed.status("https://localhost/version", presenting: nil, secure) == 0)
        }
    }
}
