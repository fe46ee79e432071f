import Adapters
import ClusterModel
import Controller
import EtcdClient
import EtcdProto
import GRPC
import NIOPosix
import SwiftProtobuf
import Testing

/// How a member's responses are interpreted (safety rules 16, distrust probes, and 20, confirmed
/// membership).
@Suite(.timeLimit(.minutes(1))) struct MemberProbeTests {
    private func look(
        as user: EtcdUser? = nil,
        _ change: (inout AnsweringMember.Answers) -> Void
    ) async throws -> MemberProbeResult {
        var look: MemberProbeResult?
        try await AnsweringMember.with(change) { member in
            let access = ClusterAccess(user: { user })
            let members = EtcdMembers(
                group: MultiThreadedEventLoopGroup.singleton,
                access: access,
                checksWrites: true
            )
            look = await members.look(at: [member.url]).first
            await members.close()
        }
        return try #require(look)
    }

    @Test func `probing a healthy member returns its IDs, its leader and the member list`()
        async throws
    {
        let look = try await look { $0.status.dbSize = 4096 }
        #expect(look.probe.verdict == .serving)
        #expect(look.probe.clusterID == "9")
        #expect(look.probe.memberID == "7")
        #expect(look.probe.leaderID == "7")
        #expect((look.probe.revision, look.probe.dbSize) == (5, 4096))
        #expect(look.list?.entries.map(\.name) == ["orders-0"])
        #expect(look.alarms.isEmpty)
    }

    @Test func `a member at its connection limit is serving, and its report reaches the probe`()
        async throws
    {
        var report = MemberReport()
        (report.limit, report.address, report.held) = (100, "10.0.0.7", 98)
        let full = try await look { [report] in report.add(to: &$0.status) }
        #expect(full.probe.verdict == .serving)
        let expected = Probe.ConnectionLimit(limit: 100, address: "10.0.0.7", held: 98)
        #expect(full.probe.connectionLimit == expected)
        let other = try await look { _ in }
        #expect(other.probe.connectionLimit == nil)
    }

    @Test func `a member that reports its index also reclaims its space`() async throws {
        var report = MemberReport()
        (report.indexBytes, report.indexHistoryBytes, report.indexLimit) = (3, 2, 9)
        let probe = try await look { [report] in report.add(to: &$0.status) }.probe
        #expect(probe.index == Probe.Index(bytes: 3, historyBytes: 2, limit: 9))
        #expect(probe.reclaimsSpace && probe.connectionLimit == nil)
        #expect(try await !look { _ in }.probe.reclaimsSpace)
    }

    @Test func `a member without a leader is not serving, and its member list is ignored`()
        async throws
    {
        let look = try await look { $0.status.leader = 0 }
        #expect(look.probe.verdict == .noLeader && look.list == nil)
        #expect(look.probe.clusterID == "9")
    }

    @Test(arguments: [
        (GRPCStatus(.unavailable, "etcdserver: request timed out"), Probe.Verdict.noLeader),
        (GRPCStatus(.unavailable, "etcdserver: no leader"), .noLeader),
        (GRPCStatus(.unauthenticated, "etcdserver: invalid auth token"), .denied),
        (GRPCStatus(.invalidArgument, "etcdserver: user name is empty"), .denied),
        // Without a token, etcd has refused the name in the operator's certificate.
        (GRPCStatus(.permissionDenied, "etcdserver: permission denied"), .denied),
    ])
    func `a failed health read is classified as no leader or as access denied`(
        failure: GRPCStatus,
        verdict: Probe.Verdict
    ) async throws {
        let look = try await look { $0.failures["Range"] = failure }
        #expect(look.probe.verdict == verdict)
        #expect((look.list == nil) == (verdict != .serving))
    }

    @Test func `a user that may not read the health key still sees a healthy member`() async throws
    {
        let look = try await look(as: EtcdUser(parsing: "reader:secret")) {
            $0.failures["Range"] = GRPCStatus(.permissionDenied, "etcdserver: permission denied")
        }
        #expect(look.probe.verdict == .serving && look.probe.hasUsers)
    }

    @Test func `whether auth is enabled stays unknown while requests to members time out`()
        async throws
    {
        let failure = GRPCStatus(.unavailable, "etcdserver: request timed out")
        try await AnsweringMember.with({ $0.failures["Range"] = failure }) { member in
            let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
            let isRequired = await members.auth.requiresAuthentication(at: [member.url])
            #expect(isRequired == nil)
            await members.close()
        }
    }

    @Test(arguments: [nil, "token"] as [String?])
    func `the check for whether auth is enabled does not use the probes' auth token`(token: String?)
        async throws
    {
        try await AnsweringMember.with({ $0.token = token }) { member in
            let access = ClusterAccess(user: { EtcdUser(parsing: "root:secret") })
            let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton, access: access)
            let looks = await members.look(at: [member.url])
            #expect(looks.map(\.probe.verdict) == [.serving])
            let isRequired: Bool? = await members.auth.requiresAuthentication(at: [member.url])
            let expected: Bool? = token != nil
            #expect(isRequired == expected)
            await members.close()
        }
    }

    @Test func `a member that rejects the Status request is reported as denied, not dead`()
        async throws
    {
        let look = try await look {
            $0.failures["Status"] = GRPCStatus(.unauthenticated, "etcdserver: invalid auth token")
        }
        #expect(look.probe.verdict == .denied)
    }

    @Test func `a member that rejects the auth token it just issued is not serving`() async throws {
        let look = try await look(as: EtcdUser(parsing: "root:secret")) {
            $0.failures["Range"] = GRPCStatus(.unauthenticated, "etcdserver: invalid auth token")
        }
        #expect(
            look.probe.verdict == .noLeader && look.probe.hasUsers && look.probe.rejectsOwnToken
        )
        #expect(look.probe.message.contains("rejects the auth token it just issued"))
    }

    @Test func `a probe reports the alarms that a serving member lists`() async throws {
        let look = try await look { answers in
            answers.status.errors = ["memberID:7 alarm:NOSPACE "]
            answers.alarms.alarms = [.with { ($0.memberID, $0.alarm) = (7, .nospace) }]
        }
        #expect(look.probe.verdict == .servingWithAlarm)
        #expect(look.alarms == [Alarm(.noSpace, memberID: "7")])
    }

    @Test func `rule 19: a member that refuses reads under a CORRUPT alarm counts as serving`()
        async throws
    {
        let look = try await look { answers in
            answers.status.errors = ["memberID:7 alarm:CORRUPT "]
            answers.alarms.alarms = [.with { ($0.memberID, $0.alarm) = (7, .corrupt) }]
            answers.failures["Range"] = GRPCStatus(.dataLoss, "etcdserver: corrupt cluster")
        }
        #expect(look.probe.verdict == .servingWithAlarm)
        #expect(look.alarms == [Alarm(.corrupt, memberID: "7")])
    }

    @Test func `a learner is probed without a read or a member list request`() async throws {
        let look = try await look { answers in
            answers.status.isLearner = true
            answers.failures["Range"] = GRPCStatus(.unavailable, "rpc not supported for learner")
        }
        #expect(look.probe.verdict == .serving && look.probe.isLearner && look.list == nil)
    }

    @Test func `rule 16: a host counts as reachable if its port accepts or refuses connections`()
        async throws
    {
        let listener = try Listener()
        let url = "http://127.0.0.1:\(listener.port)"
        let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
        let silent = await members.look(at: [url]).first?.probe
        #expect(silent?.verdict == .unreachable && silent?.isWithinReach == true)
        listener.stop()
        let gone = try Listener()
        gone.stop()
        let absent = await members.look(at: ["http://127.0.0.1:\(gone.port)"]).first?.probe
        #expect(absent?.verdict == .unreachable && absent?.isWithinReach == true)
        await members.close()
    }

    @Test func `a probe reports a member that is catching up as unreachable, and says why`()
        async throws
    {
        let look = try await look {
            $0.failures["Status"] = GRPCStatus(.unavailable, "there is no connection available")
        }
        #expect(look.probe.verdict == .unreachable && !look.probe.isWithinReach)
        #expect(look.probe.message == "it has not caught up with the cluster yet")
    }

    @Test
    func `a probe reports a member as stalled if reads succeed but its Alarm request times out`()
        async throws
    {
        let stalled = try await look {
            $0.failures["Alarm"] = GRPCStatus(.unavailable, "etcdserver: request timed out")
        }
        #expect(stalled.probe.verdict == .stalled && stalled.list == nil)
        let denied = try await look {
            $0.failures["Alarm"] = GRPCStatus(.permissionDenied, "etcdserver: permission denied")
        }
        #expect(denied.probe.verdict == .serving)
    }

    @Test func `a member that reports a stalled disk is not serving`() async throws {
        let look = try await look { $0.status.errors = ["etcdserver: disk is stalled: for 4s"] }
        #expect(
            look.probe.verdict == .stalled && look.probe.message == "its disk is stalled: for 4s"
        )
    }

    @Test func `rule 20: responses from two member IDs at one address are not trusted`()
        async throws
    {
        let read = try await look { $0.range.header.memberID = 8 }
        #expect(read.probe.verdict == .unknown)
        #expect(read.probe.message == "two different members respond at this address")
        let list = try await look { $0.members.header.memberID = 8 }
        #expect(list.probe.verdict == .serving && list.list == nil)
        try await AnsweringMember.with({ $0.members.header.memberID = 8 }) { member in
            let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
            let error = await #expect(throws: MemberError.self) {
                try await members.list(from: member.url)
            }
            #expect(error?.kind == .notYet)
            await members.close()
        }
    }

    @Test func `HashKV falls back to the latest revision if etcd reports it as compacted`()
        async throws
    {
        func change(_ answers: inout AnsweringMember.Answers) {
            (answers.hash.hash, answers.hash.compactRevision) = (77, 5)
            answers.namedHashFailure = GRPCStatus(
                .outOfRange,
                "etcdserver: mvcc: required revision has been compacted"
            )
        }
        try await AnsweringMember.with(change) { member in
            let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
            let answer = try await members.hash(at: 5, of: member.url, isUnmanaged: false)
            #expect(answer == HashComparison.Answer(hash: 77, compactRevision: 5))
            // The latest revision is not the requested one.
            let error = await #expect(throws: MemberError.self) {
                try await members.hash(at: 4, of: member.url, isUnmanaged: false)
            }
            #expect(error?.kind == .alreadyDone)
            await members.close()
        }
    }
}
