import Adapters
import Controller
import EtcdClient
import EtcdProto
import GRPC
import NIOPosix
import Planning
import SwiftProtobuf
import Testing

/// What is made of a member's answers (safety rules 16 and 20).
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

    @Test func `a member that serves tells who it is and who the members are`() async throws {
        let look = try await look { $0.status.dbSize = 4096 }
        #expect(look.probe.verdict == .serving)
        #expect(look.probe.clusterID == "9")
        #expect(look.probe.memberID == "7")
        #expect(look.probe.leaderID == "7")
        #expect((look.probe.revision, look.probe.dbSize) == (5, 4096))
        #expect(look.list?.entries.map(\.name) == ["orders-0"])
        #expect(look.alarms.isEmpty)
    }

    @Test func `without a leader it serves nobody, whatever else it says`() async throws {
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
    func `a read that fails says what it cannot do`(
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

    @Test func `whether a login is required is unknown while no member decides it`() async throws {
        let failure = GRPCStatus(.unavailable, "etcdserver: request timed out")
        try await AnsweringMember.with({ $0.failures["Range"] = failure }) { member in
            let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
            let isRequired = await members.auth.requiresAuthentication(at: [member.url])
            #expect(isRequired == nil)
            await members.close()
        }
    }

    @Test(arguments: [nil, "token"] as [String?])
    func `the probes' token does not hide that a login is required`(token: String?) async throws {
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

    @Test func `who is refused from the beginning is refused, not dead`() async throws {
        let look = try await look {
            $0.failures["Status"] = GRPCStatus(.unauthenticated, "etcdserver: invalid auth token")
        }
        #expect(look.probe.verdict == .denied)
    }

    @Test func `who refuses the name that it has just accepted serves nobody`() async throws {
        let look = try await look(as: EtcdUser(parsing: "root:secret")) {
            $0.failures["Range"] = GRPCStatus(.unauthenticated, "etcdserver: invalid auth token")
        }
        #expect(look.probe.verdict == .noLeader && look.probe.hasUsers)
        #expect(look.probe.message.contains("rejects the auth token it just issued"))
    }

    @Test func `alarms are those that a member that serves lists`() async throws {
        let look = try await look { answers in
            answers.status.errors = ["memberID:7 alarm:NOSPACE "]
            answers.alarms.alarms = [.with { ($0.memberID, $0.alarm) = (7, .nospace) }]
        }
        #expect(look.probe.verdict == .servingWithAlarm)
        #expect(look.alarms == [Alarm(.noSpace, memberID: "7")])
    }

    @Test func `rule 19: the alarm CORRUPT forbids reads, and is served with all the same`()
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

    @Test func `a learner serves without a read, and is not asked who the members are`()
        async throws
    {
        let look = try await look { answers in
            answers.status.isLearner = true
            answers.failures["Range"] = GRPCStatus(.unavailable, "rpc not supported for learner")
        }
        #expect(look.probe.verdict == .serving && look.probe.isLearner && look.list == nil)
    }

    @Test func `rule 16: a port that takes or refuses connections is within reach`()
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

    @Test func `a member that is catching up is neither serving nor silent`() async throws {
        let look = try await look {
            $0.failures["Status"] = GRPCStatus(.unavailable, "there is no connection available")
        }
        #expect(look.probe.verdict == .unreachable && !look.probe.isWithinReach)
        #expect(look.probe.message == "it has not caught up with the cluster yet")
    }

    @Test func `a member that reads but commits no write is stalled`() async throws {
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

    @Test func `rule 20: two members at one address are none`() async throws {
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

    @Test func `an etcd that gives no hash of its last compaction is asked for the newest`()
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
            // The newest is another one.
            let error = await #expect(throws: MemberError.self) {
                try await members.hash(at: 4, of: member.url, isUnmanaged: false)
            }
            #expect(error?.kind == .alreadyDone)
            await members.close()
        }
    }
}
