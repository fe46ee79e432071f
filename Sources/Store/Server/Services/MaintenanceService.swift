import EtcdProto
import GRPC
import Keyspace
import Member
import Raft

/// `etcdserverpb.Maintenance`.
struct MaintenanceService {
    let calls: ServiceCalls
    let announced: AnnouncedVersion
    let limit: ConnectionLimit

    var member: Member { calls.member }

    /// etcd translates the errors of the methods that read the whole store only from 3.6 on.
    private var rootForWholeStore: Authenticator.Requirement {
        announced.client.minor >= 6 ? .root : .rootWithInternalErrors
    }

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "Status": calls.unary(requiring: .login, status)
        case "Alarm": calls.unary(alarm)
        case "Hash": calls.unary(requiring: rootForWholeStore, hash)
        case "HashKV": calls.unary(requiring: rootForWholeStore, hashKV)
        case "Defragment": calls.unary(requiring: rootForWholeStore, defragment)
        case "Snapshot": .streaming(snapshot)
        case "MoveLeader": calls.unary(requiring: .root, moveLeader)
        case "Downgrade": calls.unary(requiring: .root, downgrade)
        default: nil
        }
    }

    private func status(
        _ request: StatusRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<StatusResponse>
    ) {
        let member = member.status
        var status = StatusResponse()
        status.header = calls.header()
        status.version = announced.client.description
        status.dbSize = member.backendBytes
        status.dbSizeInUse = member.backendBytesInUse
        status.leader = member.leader.rawValue
        status.raftIndex = member.committedIndex.rawValue
        status.raftTerm = member.term.rawValue
        status.raftAppliedIndex = member.appliedIndex.rawValue
        status.isLearner = member.isLearner
        // The protobuf library of etcd 3.7 writes no space at the end.
        let alarms = self.member.keyspace.alarms.map(Alarms.text)
        status.errors =
            member.errors + alarms.map { announced.client.minor >= 7 ? String($0.dropLast()) : $0 }
        if announced.client.minor >= 6 {
            status.storageVersion = member.storageVersion?.description ?? ""
            status.dbSizeQuota = member.quotaBytes ?? 0
            let downgrade = self.member.membership.downgrade
            status.downgradeInfo.enabled = downgrade?.isEnabled ?? false
            status.downgradeInfo.targetVersion = downgrade?.target ?? ""
        }
        // Like `top`, it shows a client's address.
        var report =
            limit.report.flatMap { calls.auth.denial(of: call, .root) == nil ? $0 : nil }
            ?? MemberReport()
        report.indexBytes = Int64(member.index.bytes)
        report.indexHistoryBytes = Int64(member.index.historyBytes)
        report.indexLimit = Int64(member.index.limit)
        report.add(to: &status)
        reply(.success(status))
    }

    private func moveLeader(
        _ request: MoveLeaderRequest,
        _ reply: @escaping ServiceCalls.Reply<MoveLeaderResponse>
    ) {
        let target = MemberID(rawValue: request.targetID)
        guard member.isLeader else { return reply(.failure(.notLeader)) }
        guard member.membership.voters.contains(where: { $0.id == target }) else {
            return reply(.failure(.badLeaderTransferee))
        }
        member.transferLeadership(to: target)
        calls.loop.awaitLeader(target) { isLeader in
            reply(isLeader ? .success(MoveLeaderResponse()) : .failure(.leaderTransferTimeout))
        }
    }

    private static let unknownAlarm = EtcdError(
        code: 3,
        message: "etcdserver: there is no such alarm, or no such action"
    )

    /// All alarm requests go through the log, including GET.
    private func alarm(
        _ request: AlarmRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<AlarmResponse>
    ) {
        if let error = calls.auth.denial(of: call, request.action == .get ? .login : .root) {
            return reply(.failure(error))
        }
        switch (request.action, request.alarm) {
        case (.UNRECOGNIZED, _), (_, .UNRECOGNIZED):
            // In the log, this entry would crash every upstream etcd member, on every restart.
            return reply(.failure(MaintenanceService.unknownAlarm))
        default: break
        }
        var command = InternalRaftRequest()
        command.alarm = request
        calls.propose(command, for: call, reply) { response in
            guard case .alarm(var alarm) = response else { return nil }
            alarm.header = self.calls.header()
            return alarm
        }
    }

    // MARK: The whole store

    private func hash(
        _ request: HashRequest,
        _ reply: @escaping ServiceCalls.Reply<HashResponse>
    ) {
        calls.loop.hashStore { result in
            reply(
                result.map { hash in
                    var response = HashResponse()
                    response.header = self.calls.header(revision: hash.revision)
                    response.hash = hash.hash
                    return response
                }
            )
        }
    }

    private func hashKV(
        _ request: HashKVRequest,
        _ reply: @escaping ServiceCalls.Reply<HashKVResponse>
    ) {
        calls.loop.hashKV(at: request.revision) { result in
            reply(
                result.map { hash in
                    var response = HashKVResponse()
                    response.header = self.calls.header()
                    response.hash = hash.hash
                    response.compactRevision = hash.compactRevision
                    if self.announced.client.minor >= 6 {
                        response.hashRevision = hash.hashedRevision
                    }
                    return response
                }
            )
        }
    }

    private func defragment(
        _ request: DefragmentRequest,
        _ reply: @escaping ServiceCalls.Reply<DefragmentResponse>
    ) {
        calls.loop.defragment { result in reply(result.map { DefragmentResponse() }) }
    }

    private func snapshot(_ stream: ServerStream) {
        // Capture weakly, to avoid a retain cycle if the call ends before its message arrives.
        stream.onMessage = { [weak stream] _ in
            guard let stream else { return }
            stream.onMessage = nil
            stream.onEnd = nil
            self.calls.authorize(stream, self.rootForWholeStore) { denial in
                if let denial { return stream.finish(ServiceCalls.status(denial)) }
                let call = SnapshotStreamCall(stream, self.calls.loop) {
                    self.calls.auth.denial(of: stream, self.rootForWholeStore)
                }
                call.start()
            }
        }
        stream.onEnd = { [weak stream] in
            let text = "grpc: the request ended before its message"
            stream?.finish(GRPCStatus(.internalError, text))
        }
    }
}

extension EtcdError {
    fileprivate static let leaderTransferTimeout = EtcdError(
        code: GRPCCode.unavailable.rawValue,
        message: "etcdserver: request timed out, leader transfer took too long"
    )
}
