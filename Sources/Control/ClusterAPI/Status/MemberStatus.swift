/// A member's last observed state.
package struct MemberStatus: Hashable, Sendable, Codable {
    package enum Role: String, CaseIterable, Hashable, Sendable, Codable {
        case leader = "Leader"
        case follower = "Follower"
        case learner = "Learner"
        /// The member has not responded.
        case unknown = "Unknown"
    }

    package enum Health: String, CaseIterable, Hashable, Sendable, Codable {
        case healthy = "Healthy"
        case starting = "Starting"
        /// The member has stopped serving, less than `healing.unhealthyAfter` ago.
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
    /// The reason for `health`; may be empty.
    package var message = ""
    /// When `health` last changed.
    package var since: Timestamp
    package var version: String?
    /// As last known; nil for upstream etcd on one machine.
    package var release: MemberRelease?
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
    /// Nil if it has no separate metrics port.
    package var metricsURL: String?
    /// The zone of its node, on Kubernetes.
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
