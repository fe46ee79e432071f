import Adapters
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// A standby: each fetched file goes from the work Pod to a member's Pod.
extension PodSeeds {
    func stage(
        _ fetched: PreparedRestore?,
        for member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> StandbyPoint? {
        var digest: String?
        if let fetched {
            digest = try await runtime.copySnapshot(
                fetched.snapshot,
                from: .work,
                to: [.member(member)]
            )
        }
        let sent = AgentRecord(record)
        let order = MemberCommand.stageStandby(fetched: fetched, sha256: digest, record: sent)
        return try await send(order, to: member).standby
    }

    func copy(_ point: StandbyPoint, in record: ClusterRecord) async throws(OperatorError) {
        let (first, names) = (record.members[0].name, record.seedNames)
        let targets = names.map(SnapshotHolder.member)
        let digest = try await runtime.copySnapshot(
            MemberCommand.stagedFile,
            from: .member(first),
            to: targets
        )
        _ = try await names.concurrentMap { [self] name throws(OperatorError) in
            let sent = AgentRecord(copying: record)
            try await send(.installStandby(point: point, sha256: digest, record: sent), to: name)
        }
    }

    func promote(
        _ point: StandbyPoint,
        of member: String,
        _ users: SeedUsers?,
        in record: ClusterRecord
    ) async throws(OperatorError) -> PromotedData {
        let rootUsers = runtime.identity.withLock { $0.rootUsers }
        let new = try NewMember(promoting: member, in: record)
        let command = MemberCommand.promote(
            order: SeedOrder(for: new, in: record, rootUsers: rootUsers, users: users),
            promotion: StandbyPromotion(of: point, in: record)
        )
        let release = agents[member].process.release
        let result = try await send(command.forAgent(of: release, in: record), to: member)
        return PromotedData(leases: result.leases, accounts: result.accounts)
    }
}
