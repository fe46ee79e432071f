/// One member as the operator last saw it.
package struct MemberStatus: Hashable, Sendable, Codable {
    package enum Role: String, CaseIterable, Hashable, Sendable, Codable {
        case leader = "Leader"
        case follower = "Follower"
        case learner = "Learner"
        /// It is not known: the member has not answered.
        case unknown = "Unknown"
    }

    package enum Health: String, CaseIterable, Hashable, Sendable, Codable {
        case healthy = "Healthy"
        case starting = "Starting"
        /// It served before, and has not done so for less than `healing.unhealthyAfter`.
        case notServing = "NotServing"
        case unhealthy = "Unhealthy"
        case stopped = "Stopped"
        case unknown = "Unknown"
    }

    package var name: String
    /// etcd's member id as lower-case hexadecimal, nil while unknown.
    package var id: String?
    package var role: Role = .unknown
    package var health: Health = .unknown
    /// Why the health is what it is; empty when there is nothing to say.
    package var message = ""
    /// When `health` took its present value.
    package var since: Timestamp
    package var version: String?
    package var dbSize: Int64?
    package var revision: Int64?
    /// When the member was last found healthy at a new revision.
    package var revisionTime: Timestamp?
    /// Which of the cluster's port pairs the member uses.
    package var slot: Int
    package var restarts = 0
    package var processID: Int32?
    package var clientURL: String
    package var peerURL: String
    /// Of its node, on Kubernetes.
    package var zone: String?

    package init(
        name: String,
        id: String? = nil,
        since: Timestamp,
        slot: Int,
        clientURL: String,
        peerURL: String
    ) {
        self.name = name
        self.id = id
        self.since = since
        self.slot = slot
        self.clientURL = clientURL
        self.peerURL = peerURL
    }
}
