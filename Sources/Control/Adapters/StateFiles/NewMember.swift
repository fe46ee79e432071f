import ClusterAPI
package import ClusterModel
package import Controller

/// What follows from the cluster record for the data of one of a new cluster's first members. An
/// agent decodes it, so no field may be an enum.
package struct NewMember: Hashable, Sendable, Codable {
    package let name: String
    package let peerURL: String
    package let disk: String?
    /// The peer URLs of all first members, by name.
    package let cluster: [String: String]
    package let token: String
    package let isEtcd: Bool
    package let disablesAuth: Bool
    /// The managed users get their current passwords, and authentication is enabled.
    package let setsRootUsers: Bool

    package init(
        _ member: ClusterRecord.Member,
        of all: [ClusterRecord.Member],
        token: String,
        in record: ClusterRecord
    ) {
        let auth = record.restoredAuth(of: member)
        (name, peerURL, disk) = (member.name, member.peerURL, member.disk)
        cluster = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0.peerURL) })
        self.token = token
        isEtcd = member.launch?.isEmbedded == false
        (disablesAuth, setsRootUsers) = (auth == .disabled, auth == .managed)
    }
}

/// How a standby's data becomes a member's.
package struct StandbyPromotion: Hashable, Sendable, Codable {
    package let point: StandbyPoint
    package let bump: Int64
    package let revokesLeases: Bool?

    package init(of point: StandbyPoint, in record: ClusterRecord) {
        self.point = point
        bump = record.promotionBump(from: point)
        revokesLeases = record.origin?.revokesLeases
    }
}

extension NewMember {
    /// For a standby's member or one of its copies.
    package init(promoting name: String, in record: ClusterRecord) throws(OperatorError) {
        let all = record.withCopies.members
        guard let member = all.first(where: { $0.name == name }) else {
            throw OperatorError(.state, "cannot promote \(name): the standby has no such member")
        }
        self.init(member, of: all, token: record.token, in: record)
    }
}
