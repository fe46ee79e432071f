import Adapters
import ClusterModel
import Controller
import EtcdClient
import EtcdProto
import GRPC
import NIOCore
import NIOPosix
import SwiftProtobuf
import Synchronization
import Testing

/// Probes of members that require a token for Status, as etcd does from 3.5.28 on.
@Suite(.timeLimit(.minutes(1))) struct AuthenticatedProbeTests {
    private typealias Answers = AnsweringMember.Answers

    private static func voter(_ answers: inout Answers) {
        answers.token = "token.12"
    }

    private static func learner(_ answers: inout Answers) {
        voter(&answers)
        answers.status.header.memberID = 8
        answers.status.isLearner = true
        let rejection = GRPCStatus(.unavailable, "etcdserver: rpc not supported for learner")
        for method in ["Authenticate", "Range", "Txn", "MemberList"] {
            answers.failures[method] = rejection
        }
    }

    private static func leaderless(_ answers: inout Answers) {
        voter(&answers)
        let timeout = GRPCStatus(.deadlineExceeded, "context deadline exceeded")
        answers.failures["Authenticate"] = timeout
        answers.failures["Range"] = GRPCStatus(.unavailable, "etcdserver: no leader")
    }

    private func makeMembers(hasCredentials: Bool, retriesFirstLook: Bool = false) -> EtcdMembers {
        let user: EtcdUser? = hasCredentials ? EtcdUser(parsing: "root:secret") : nil
        let access = ClusterAccess(user: { user })
        return EtcdMembers(
            group: MultiThreadedEventLoopGroup.singleton,
            access: access,
            retriesFirstLook: retriesFirstLook
        )
    }

    private func probe(
        hasCredentials: Bool,
        _ change: (inout Answers) -> Void
    ) async throws -> Probe {
        var probe: Probe?
        try await AnsweringMember.with(change) { member in
            let members = makeMembers(hasCredentials: hasCredentials)
            probe = await members.look(at: [member.url]).first?.probe
            await members.close()
        }
        return try #require(probe)
    }

    @Test func `a learner is probed with an auth token from a voter, which is then reused`()
        async throws
    {
        try await AnsweringMember.with(Self.voter) { voter in
            try await AnsweringMember.with(Self.learner) { learner in
                let members = makeMembers(hasCredentials: true)
                let probes = await members.look(at: [learner.url, voter.url]).map(\.probe)
                let later = await members.look(at: [learner.url]).first?.probe
                await members.close()
                #expect(probes.map(\.verdict) == [.serving, .serving])
                #expect(probes.map(\.memberID) == ["8", "7"])
                #expect(probes.map(\.isLearner) == [true, false])
                #expect(later?.verdict == .serving)
            }
        }
    }

    @Test func `a login that outlasts a probe completes in the background for the next probe`()
        async throws
    {
        let slow = { (answers: inout Answers) in
            Self.voter(&answers)
            answers.loginDelay = .seconds(3)
        }
        try await AnsweringMember.with(slow) { member in
            let members = makeMembers(hasCredentials: true)
            let first = await members.look(at: [member.url]).first?.probe
            let later = await members.lookPatiently(at: [member.url]).first?.probe
            await members.close()
            #expect(first?.message.hasSuffix(EtcdClientError.slowLogin) == true)
            #expect(later?.verdict == .serving)

            let starting = makeMembers(hasCredentials: true, retriesFirstLook: true)
            #expect(await starting.look(at: [member.url]).first?.probe.verdict == .serving)
            await starting.close()
        }
    }

    @Test func `a learner's health is unknown while no voter can issue a token`() async throws {
        let probe = try await probe(hasCredentials: true, Self.learner)
        #expect(probe.verdict == .unknown)
        #expect(probe.isLearner)
    }

    @Test(arguments: [true, false])
    func `a member that cannot issue a token without a leader is reported as leaderless`(
        hasCredentials: Bool
    ) async throws {
        let probe = try await probe(hasCredentials: hasCredentials, Self.leaderless)
        #expect(probe.verdict == .noLeader)
        #expect(probe.clusterID == "9")
        #expect(probe.memberID == "7")
    }

    @Test(arguments: [true, false])
    func `a member that denies access still reports its ID and revision`(
        hasCredentials: Bool
    ) async throws {
        let rejection = GRPCStatus(.invalidArgument, "etcdserver: authentication failed")
        let probe = try await probe(hasCredentials: hasCredentials) { answers in
            Self.voter(&answers)
            answers.failures["Authenticate"] = rejection
        }
        #expect(probe.verdict == .denied)
        #expect(probe.memberID == "7")
        #expect(probe.revision == 5)
    }

    @Test func `correcting the credentials replaces the token of a user who was denied`()
        async throws
    {
        let strict = { (answers: inout Answers) in
            Self.voter(&answers)
            answers.deniedUser = "reader"
        }
        try await AnsweringMember.with(strict) { member in
            let user = Mutex(EtcdUser(parsing: "reader:secret"))
            let access = ClusterAccess(user: { user.withLock { $0 } })
            let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton, access: access)
            let first = await members.look(at: [member.url]).first?.probe
            user.withLock { $0 = EtcdUser(parsing: "root:secret") }
            let second = await members.look(at: [member.url]).first?.probe
            await members.close()
            #expect(first?.verdict == .denied)
            #expect(second?.verdict == .serving)
        }
    }

    @Test
    func `probing voters that the operator does not manage gets their IDs without logging in`()
        async throws
    {
        try await AnsweringMember.with(Self.voter) { healthy in
            try await AnsweringMember.with(Self.leaderless) { isolated in
                let members = makeMembers(hasCredentials: true)
                let probes = await members.probeUnmanaged([healthy.url, isolated.url])
                await members.close()
                #expect(probes.map(\.verdict) == [.serving, .noLeader])
                #expect(probes.map(\.memberID) == ["7", "7"])
                // Only Status names the leader, and only for a token.
                #expect(probes.first?.leaderID == nil)
            }
        }
    }
}
