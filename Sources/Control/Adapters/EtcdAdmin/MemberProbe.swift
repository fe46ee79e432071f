import ClusterModel
import Controller
import EtcdClient
import EtcdProto
import GRPC
import Libc
import NIOCore
import TLS

/// Probes one member's health using only etcd's API.
struct MemberProbe {
    let client: EtcdClient
    var timeout = TimeAmount.seconds(2)
    /// Also requires that a write commits. Reads succeed even if no disk works.
    var checksWrites = false
    /// See `Members.restrictToReads`.
    var isReadOnly = false
    /// Checks whether the member's port is reachable. Called when the member does not respond.
    let isWithinReach: @Sendable () async -> Bool

    /// Probes the member, and fetches its member list and alarms.
    func look() async -> MemberProbeResult {
        var probe = await probe()
        // A nil leader ID means that Status was rejected, so MemberList would be too.
        if probe.verdict == .noLeader, probe.leaderID != nil {
            let list = await memberList(of: probe, isConfirmed: false)
            return MemberProbeResult(probe: probe, leaderlessList: list)
        }
        guard probe.isServing, !probe.isLearner else { return MemberProbeResult(probe: probe) }
        var alarms: [Alarm] = []
        do throws(EtcdClientError) {
            if isReadOnly {
                alarms = Alarm.all(inStatus: probe.message)
            } else if checksWrites || probe.verdict == .servingWithAlarm {
                alarms = try await self.alarms()
            }
        } catch {
            // A rejection, such as permission denied, says nothing about the disks.
            if checksWrites,
                error.status.code == .deadlineExceeded
                    || ["timed out", TLSError.timeoutWords].contains(where: "\(error)".contains)
            {
                probe.verdict = .stalled
                probe.message =
                    "a write did not commit in time; check its disk, and those of the other voters"
                return MemberProbeResult(probe: probe)
            }
        }
        let list = await memberList(of: probe, isConfirmed: true)
        return MemberProbeResult(probe: probe, list: list, alarms: alarms)
    }

    /// Probes a learner again, with a token from `voter`.
    func look(loggingInThrough voter: EtcdClient) async -> MemberProbeResult {
        do throws(EtcdClientError) {
            try await client.logIn(through: voter, timeout: timeout)
        } catch {
            return MemberProbeResult(probe: .learnerWithoutToken(because: error.description))
        }
        let retried = await look()
        guard retried.probe.needsTokenFromVoter else { return retried }
        return MemberProbeResult(
            probe: .learnerWithoutToken(because: "it rejects the one from a voter")
        )
    }

    /// The status of an unmanaged member. The client has no user, so a rejection is expected.
    func unmanagedStatus() async -> Probe {
        var probe = await status()
        if probe.verdict == .denied, probe.memberID != nil {
            probe.verdict = .serving
            probe.message = ""
        }
        return probe
    }

    /// The member's own view of its state, which needs no quorum.
    private func status() async -> Probe {
        let answer: StatusResponse
        do throws(EtcdClientError) {
            answer = try await client.status(timeout: timeout)
        } catch {
            return await status(after: error)
        }
        var probe = Probe(.serving)
        probe.clusterID = "\(ClusterID(rawValue: answer.header.clusterID))"
        probe.memberID = EtcdMemberID(answer.header.memberID)
        probe.leaderID = EtcdMemberID(answer.leader)
        probe.revision = answer.header.revision
        probe.dbSize = answer.dbSize
        probe.dbSizeInUse = answer.dbSizeInUse
        probe.quota = answer.dbSizeQuota > 0 ? answer.dbSizeQuota : nil
        probe.version = answer.version
        probe.storageVersion = answer.storageVersion.isEmpty ? nil : answer.storageVersion
        if answer.downgradeInfo.enabled {
            probe.downgradeTarget = answer.downgradeInfo.targetVersion
        }
        probe.isLearner = answer.isLearner
        probe.term = answer.raftTerm
        probe.appliedIndex = answer.raftAppliedIndex
        let report = MemberReport(in: answer) ?? MemberReport()
        if report.indexLimit > 0 {
            probe.index = Probe.Index(
                bytes: report.indexBytes,
                historyBytes: report.indexHistoryBytes,
                limit: report.indexLimit
            )
        }
        if report.limit > 0 {
            probe.connectionLimit = Probe.ConnectionLimit(
                limit: report.limit,
                address: report.address,
                held: report.held
            )
        }
        if answer.leader == 0 {
            probe.verdict = .noLeader
            probe.message = "no known leader"
            return probe
        }
        // Such a member may still serve reads, but it acknowledges no write.
        if let stall = answer.errors.first(where: { $0.contains(MemberWords.stalledDisk) }) {
            probe.verdict = .stalled
            probe.message = stall.replacing("etcdserver: ", with: "its ")
        } else if !answer.errors.isEmpty {
            probe.verdict = .servingWithAlarm
            probe.message = answer.errors.joined(separator: "; ")
        }
        return probe
    }

    /// Builds a probe for a member whose Status request failed.
    private func status(after failure: EtcdClientError) async -> Probe {
        if failure.isFromLearner { return .learnerWithoutToken(because: "no voter is healthy") }
        // Not `isWithinReach`: it is not silent, and may be voting.
        if failure.isFromUnreadyMember {
            var probe = Probe(.unreachable, message: "it has not caught up with the cluster yet")
            probe.isUnready = true
            return probe
        }
        let verdict = MemberProbe.verdict(failure, answered: failure.isLoginFailure)
        var probe = Probe(verdict, message: "\(failure.status)")
        probe.failedHandshake = failure.isHandshakeFailure
        probe.connectionAdvice = failure.status.connection?.advice
        probe.rejectsOwnToken = failure.isUselessToken
        if verdict == .unreachable {
            probe.isWithinReach = await isWithinReach()
            return probe
        }
        let status: AnonymousStatus
        do throws(EtcdClientError) {
            status = try await client.anonymousStatus(timeout: timeout)
        } catch {
            // A member that is killed during a handshake has refused nothing.
            let isGone = MemberProbe.verdict(error, answered: false) == .unreachable
            return probe.failedHandshake && isGone ? await self.status(after: error) : probe
        }
        probe.clusterID = "\(ClusterID(rawValue: status.header.clusterID))"
        probe.memberID = EtcdMemberID(status.header.memberID)
        probe.revision = status.header.revision
        probe.term = status.header.raftTerm
        if !status.hasQuorum {
            probe.verdict = .noLeader
            probe.rejectsOwnToken = false
            probe.message = "no leader with a quorum"
        }
        return probe
    }

    /// Requests Status, then tries a linearizable read, as a client would. Learners skip the read,
    /// because they cannot serve one.
    private func probe() async -> Probe {
        var probe = await status()
        guard probe.isServing, !probe.isLearner else { return probe }
        do throws(EtcdClientError) {
            let reader = try await client.health(timeout: timeout)
            if let reader, EtcdMemberID(reader.rawValue) != probe.memberID {
                probe.verdict = .unknown
                probe.message = "two different members respond at this address"
            }
            // etcd took the certificate's name as the user, and would refuse every other request.
            if reader == nil, await !client.hasAuthToken {
                probe.verdict = .denied
                probe.message = "permission denied, and the operator has no password"
            }
        } catch {
            // The CORRUPT alarm rejects a read only after a quorum has confirmed it.
            if probe.verdict == .servingWithAlarm, "\(error.status)".contains("corrupt") {
                return isReadOnly ? await status() : probe
            }
            probe.verdict = MemberProbe.verdict(error, answered: true)
            probe.rejectsOwnToken = error.isUselessToken
            probe.message = "\(error.status)"
        }
        if isReadOnly, probe.isServing { probe = await status() }
        probe.hasUsers = await client.hasAuthToken
        return probe
    }

    /// The member list; nil if the request fails or a different member responds. Before 3.5 this is
    /// the member's local view, which the linearizable read in `probe` has brought up to date.
    ///
    /// - Parameter isConfirmed: False accepts the local view, which needs no quorum.
    private func memberList(of probe: Probe, isConfirmed: Bool) async -> MemberList? {
        guard let answer = try? await client.memberList(linearizable: isConfirmed, timeout: timeout)
        else { return nil }
        return EtcdMemberID(answer.header.memberID) == probe.memberID ? MemberList(answer) : nil
    }

    /// The alarms of the whole cluster. The request goes through the Raft log like any write, but
    /// changes no key and no revision.
    private func alarms() async throws(EtcdClientError) -> [Alarm] {
        var request = AlarmRequest()
        request.action = .get
        return try await client.alarm(request, timeout: timeout).alarms.compactMap { alarm in
            let id = EtcdMemberID(alarm.memberID)
            return switch alarm.alarm {
            case .nospace: Alarm(.noSpace, memberID: id)
            case .corrupt: Alarm(.corrupt, memberID: id)
            case .none, .UNRECOGNIZED: nil
            }
        }

    }

    /// Classifies by message: etcd's messages are part of its API, and more specific than the code.
    private static func verdict(_ error: EtcdClientError, answered: Bool) -> Probe.Verdict {
        // The member is alive, and may be serving clients that have other certificates.
        if error.isHandshakeFailure { return .denied }
        let text = "\(error.status)"
        let refusals = [
            "Unauthenticated", "PermissionDenied", "auth: ", "user name is empty",
            "authentication failed", "user name not found",
        ]
        if refusals.contains(where: text.contains) { return .denied }
        let leaderless = ["no leader", "leader changed", "request timed out"]
        if answered || leaderless.contains(where: text.contains) { return .noLeader }
        return .unreachable
    }
}

extension Alarm {
    /// Parses the errors of a Status response, such as `memberID:7 alarm:NOSPACE`.
    fileprivate static func all(inStatus errors: String) -> [Alarm] {
        errors.split(separator: ";").compactMap { error in
            let words = error.split { $0 == " " || $0 == ":" }
            guard let kind = words.last.flatMap({ Kind(rawValue: String($0)) }) else { return nil }
            // The ID is omitted if it is 0.
            let id = words.lazy.compactMap { UInt64($0) }.first ?? 0
            return Alarm(kind, memberID: EtcdMemberID(id))
        }
    }
}

extension Probe {
    /// The member is a learner that reports its status only for a token, which it cannot issue.
    var needsTokenFromVoter: Bool { verdict == .unknown && isLearner }

    fileprivate static func learnerWithoutToken(because reason: String) -> Probe {
        var probe = Probe(.unknown, message: "cannot get an auth token for the learner: \(reason)")
        probe.isLearner = true
        return probe
    }
}
