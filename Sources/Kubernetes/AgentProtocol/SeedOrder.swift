package import Adapters
package import ClusterModel
package import Controller

/// What an agent needs to build its member's data for a new cluster, apart from the source.
package struct SeedOrder: Sendable, Codable {
    package let member: NewMember
    /// The old cluster's, or the standby's.
    package let record: AgentRecord
    /// `RootUsers.file`, if the cluster has managed users.
    package let rootUsers: SecretText?
    package let users: SeedUsers?

    package init(
        for member: NewMember,
        in record: ClusterRecord,
        rootUsers: SecretText?,
        users: SeedUsers?
    ) {
        self.member = member
        self.record = AgentRecord(copying: record)
        (self.rootUsers, self.users) = (rootUsers, users)
    }
}
