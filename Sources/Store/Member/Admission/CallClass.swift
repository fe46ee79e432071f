/// The table of what a member serves in each of its restricted states. Compatibility.md repeats
/// it for users.
package enum CallClass: Sendable {
    /// Writes, linearizable reads, watches and administration.
    case ordinary
    case serializableRead
    case leaseRenewal
    /// The member's own view of Raft and of its database's size.
    case status
    /// The local member list, or only a response header. The operator tells a lost quorum by them.
    case identity
    case hash
    case snapshot
    /// Statistics on this member's clients.
    case usage
    /// gRPC health, which reports the restrictions itself.
    case healthCheck
    /// HTTP probes, the version and metrics. They show no keys, and never need a login.
    case monitoring

    /// A call is served only if this has every restriction that the member is under.
    var servedWhile: Restrictions {
        switch self {
        case .ordinary: [.leaderless]
        case .serializableRead: [.leaderless, .stalled, .learner]
        case .leaseRenewal: [.leaderless, .stalled]
        case .status: [.leaderless, .stalled, .learner, .startedWithoutQuorum, .starting]
        case .identity: [.leaderless, .startedWithoutQuorum, .starting]
        case .hash: [.leaderless, .startedWithoutQuorum]
        case .snapshot: [.leaderless, .stalled, .learner, .startedWithoutQuorum]
        case .usage: [.leaderless, .stalled, .learner]
        case .healthCheck: [.leaderless, .stalled, .notCaughtUp]
        case .monitoring: [.leaderless, .stalled, .learner, .notCaughtUp]
        }
    }

    /// The first component of each HTTP path that is `monitoring`.
    package static let monitoringRoutes: Set<Substring> = [
        "health", "livez", "readyz", "metrics", "version",
    ]

    /// Every gRPC method, by path. A method that is missing here cannot be called.
    ///
    /// Range, Txn and MemberList have their class only for some requests, and are otherwise
    /// `ordinary`.
    package static let methods = Dictionary(
        uniqueKeysWithValues: services.flatMap { service, methods in
            methods.map { ("/\(service)/\($0.key)", $0.value) }
        }
    )

    private static let services: KeyValuePairs<String, KeyValuePairs<String, CallClass>> = [
        "etcdserverpb.KV": [
            "Range": .serializableRead, "RangeStream": .ordinary, "Put": .ordinary,
            "DeleteRange": .ordinary, "Txn": .identity, "Compact": .ordinary,
        ],
        "etcdserverpb.Watch": ["Watch": .ordinary],
        "etcdserverpb.Lease": [
            "LeaseGrant": .ordinary, "LeaseRevoke": .ordinary, "LeaseKeepAlive": .leaseRenewal,
            "LeaseTimeToLive": .ordinary, "LeaseLeases": .ordinary,
        ],
        "etcdserverpb.Cluster": [
            "MemberList": .identity, "MemberAdd": .ordinary, "MemberRemove": .ordinary,
            "MemberUpdate": .ordinary, "MemberPromote": .ordinary,
        ],
        "etcdserverpb.Maintenance": [
            "Status": .status, "Hash": .hash, "HashKV": .hash, "Snapshot": .snapshot,
            "Alarm": .ordinary, "Defragment": .ordinary, "MoveLeader": .ordinary,
            "Downgrade": .ordinary,
        ],
        "etcdserverpb.Auth": [
            "Authenticate": .ordinary, "AuthEnable": .ordinary, "AuthDisable": .ordinary,
            "AuthStatus": .ordinary, "UserAdd": .ordinary, "UserGet": .ordinary,
            "UserList": .ordinary, "UserDelete": .ordinary, "UserChangePassword": .ordinary,
            "UserGrantRole": .ordinary, "UserRevokeRole": .ordinary, "RoleAdd": .ordinary,
            "RoleGet": .ordinary, "RoleList": .ordinary, "RoleDelete": .ordinary,
            "RoleGrantPermission": .ordinary, "RoleRevokePermission": .ordinary,
        ],
        "v3lockpb.Lock": ["Lock": .ordinary, "Unlock": .ordinary],
        "v3electionpb.Election": [
            "Campaign": .ordinary, "Proclaim": .ordinary, "Leader": .ordinary,
            "Observe": .ordinary, "Resign": .ordinary,
        ],
        "etcdmember.Clients": ["Top": .usage, "Certificates": .usage],
        "grpc.health.v1.Health": ["Check": .healthCheck, "Watch": .healthCheck],
    ]
}
