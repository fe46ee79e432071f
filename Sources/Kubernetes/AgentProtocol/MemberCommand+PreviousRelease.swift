import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller

/// 0.6.0 builds a member's data with `seed` and `promoteStandby`, which carry the whole record. Its
/// agents need them until they are upgraded, and its operator sends them after a rollback. This
/// file and those cases go when the floor passes 0.6.0.
extension MemberCommand {
    /// This command as an agent of a release takes it.
    ///
    /// - Parameter seeds: All members that a restore or a recovery builds.
    package func forAgent(
        of release: MemberRelease?,
        seeds: [ClusterRecord.Member] = [],
        in record: ClusterRecord
    ) -> MemberCommand {
        guard release?.isBefore(EtcdVersion(0, 7)) == true else { return self }
        switch self {
        case .buildSeed(let order, let snapshot, let sha256):
            guard let member = seeds.first(where: { $0.name == order.member.name }) else {
                fatalError("\(order.member.name) is not among the seeds")
            }
            return .seed(
                member: member,
                snapshot: snapshot,
                sha256: sha256,
                token: order.member.token,
                record: record,
                rootUsers: order.rootUsers,
                cluster: seeds.count > 1 ? seeds : nil,
                users: order.users
            )
        case .promote(let order, let promotion):
            return .promoteStandby(
                point: promotion.point,
                record: record,
                rootUsers: order.rootUsers,
                users: order.users
            )
        default: return self
        }
    }

    /// This command as the present release states it.
    package func current(for name: String) throws(OperatorError) -> MemberCommand {
        switch self {
        case .seed(
            let member,
            let snapshot,
            let sha256,
            let token,
            let record,
            let rootUsers,
            let all,
            let users
        ):
            let new = NewMember(member, of: all ?? [member], token: token, in: record)
            let order = SeedOrder(for: new, in: record, rootUsers: rootUsers, users: users)
            return .buildSeed(order: order, snapshot: snapshot, sha256: sha256)
        case .promoteStandby(let point, let record, let rootUsers, let users):
            let new = try NewMember(promoting: name, in: record)
            let order = SeedOrder(for: new, in: record, rootUsers: rootUsers, users: users)
            return .promote(order: order, promotion: StandbyPromotion(of: point, in: record))
        default: return self
        }
    }
}
