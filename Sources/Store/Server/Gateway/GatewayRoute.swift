import EtcdProto
import SwiftProtobuf

/// A path of the JSON gateway and the gRPC method behind it.
struct GatewayRoute: Sendable {
    enum Kind: Sendable {
        case unary
        case serverStreaming
        /// The body may hold several requests.
        case bidirectional
    }

    private(set) var method: String
    let request: any SwiftProtobuf.Message.Type
    let response: any SwiftProtobuf.Message.Type
    let kind: Kind

    private init(
        _ method: String,
        _ request: any SwiftProtobuf.Message.Type,
        _ response: any SwiftProtobuf.Message.Type,
        _ kind: Kind = .unary
    ) {
        self.method = method
        self.request = request
        self.response = response
        self.kind = kind
    }

    /// The route of the part of a path after `/v3/`.
    static func named(_ name: String) -> GatewayRoute? { all[aliases[name] ?? name] }

    private static let aliases = [
        "kv/lease/revoke": "lease/revoke", "kv/lease/timetolive": "lease/timetolive",
        "kv/lease/leases": "lease/leases",
    ]

    /// The tables below name each method without its service.
    private static let all: [String: GatewayRoute] = {
        let services = [
            "etcdserverpb.KV": keys, "etcdserverpb.Watch": watches, "etcdserverpb.Lease": leases,
            "etcdserverpb.Cluster": cluster, "etcdserverpb.Maintenance": maintenance,
            "etcdserverpb.Auth": auth, "v3lockpb.Lock": locks, "v3electionpb.Election": elections,
        ]
        var all: [String: GatewayRoute] = [:]
        for (service, routes) in services {
            for (name, var route) in routes {
                route.method = "/\(service)/\(route.method)"
                all[name] = route
            }
        }
        return all
    }()

    private static let keys: [String: GatewayRoute] = [
        "kv/range": Self("Range", RangeRequest.self, RangeResponse.self),
        "kv/put": Self("Put", PutRequest.self, PutResponse.self),
        "kv/deleterange": Self("DeleteRange", DeleteRangeRequest.self, DeleteRangeResponse.self),
        "kv/txn": Self("Txn", TxnRequest.self, TxnResponse.self),
        "kv/compaction": Self("Compact", CompactionRequest.self, CompactionResponse.self),
    ]

    private static let watches: [String: GatewayRoute] = [
        "watch": Self("Watch", WatchRequest.self, WatchResponse.self, .bidirectional)
    ]

    private static let leases: [String: GatewayRoute] = [
        "lease/grant": Self("LeaseGrant", LeaseGrantRequest.self, LeaseGrantResponse.self),
        "lease/revoke": Self("LeaseRevoke", LeaseRevokeRequest.self, LeaseRevokeResponse.self),
        "lease/keepalive": Self(
            "LeaseKeepAlive",
            LeaseKeepAliveRequest.self,
            LeaseKeepAliveResponse.self,
            .bidirectional
        ),
        "lease/timetolive": Self(
            "LeaseTimeToLive",
            LeaseTimeToLiveRequest.self,
            LeaseTimeToLiveResponse.self
        ),
        "lease/leases": Self("LeaseLeases", LeaseLeasesRequest.self, LeaseLeasesResponse.self),
    ]

    private static let cluster: [String: GatewayRoute] = [
        "cluster/member/add": Self("MemberAdd", MemberAddRequest.self, MemberAddResponse.self),
        "cluster/member/remove": Self(
            "MemberRemove",
            MemberRemoveRequest.self,
            MemberRemoveResponse.self
        ),
        "cluster/member/update": Self(
            "MemberUpdate",
            MemberUpdateRequest.self,
            MemberUpdateResponse.self
        ),
        "cluster/member/list": Self("MemberList", MemberListRequest.self, MemberListResponse.self),
        "cluster/member/promote": Self(
            "MemberPromote",
            MemberPromoteRequest.self,
            MemberPromoteResponse.self
        ),
    ]

    private static let maintenance: [String: GatewayRoute] = [
        "maintenance/alarm": Self("Alarm", AlarmRequest.self, AlarmResponse.self),
        "maintenance/status": Self("Status", StatusRequest.self, StatusResponse.self),
        "maintenance/defragment": Self(
            "Defragment",
            DefragmentRequest.self,
            DefragmentResponse.self
        ),
        "maintenance/hash": Self("Hash", HashRequest.self, HashResponse.self),
        "maintenance/hashkv": Self("HashKV", HashKVRequest.self, HashKVResponse.self),
        "maintenance/snapshot": Self(
            "Snapshot",
            SnapshotRequest.self,
            SnapshotResponse.self,
            .serverStreaming
        ),
        "maintenance/transfer-leadership": Self(
            "MoveLeader",
            MoveLeaderRequest.self,
            MoveLeaderResponse.self
        ),
        "maintenance/downgrade": Self("Downgrade", DowngradeRequest.self, DowngradeResponse.self),
    ]

    private static let auth: [String: GatewayRoute] = [
        "auth/enable": Self("AuthEnable", AuthEnableRequest.self, AuthEnableResponse.self),
        "auth/disable": Self("AuthDisable", AuthDisableRequest.self, AuthDisableResponse.self),
        "auth/status": Self("AuthStatus", AuthStatusRequest.self, AuthStatusResponse.self),
        "auth/authenticate": Self(
            "Authenticate",
            AuthenticateRequest.self,
            AuthenticateResponse.self
        ),
        "auth/user/add": Self("UserAdd", AuthUserAddRequest.self, AuthUserAddResponse.self),
        "auth/user/get": Self("UserGet", AuthUserGetRequest.self, AuthUserGetResponse.self),
        "auth/user/list": Self("UserList", AuthUserListRequest.self, AuthUserListResponse.self),
        "auth/user/delete": Self(
            "UserDelete",
            AuthUserDeleteRequest.self,
            AuthUserDeleteResponse.self
        ),
        "auth/user/changepw": Self(
            "UserChangePassword",
            AuthUserChangePasswordRequest.self,
            AuthUserChangePasswordResponse.self
        ),
        "auth/user/grant": Self(
            "UserGrantRole",
            AuthUserGrantRoleRequest.self,
            AuthUserGrantRoleResponse.self
        ),
        "auth/user/revoke": Self(
            "UserRevokeRole",
            AuthUserRevokeRoleRequest.self,
            AuthUserRevokeRoleResponse.self
        ),
        "auth/role/add": Self("RoleAdd", AuthRoleAddRequest.self, AuthRoleAddResponse.self),
        "auth/role/get": Self("RoleGet", AuthRoleGetRequest.self, AuthRoleGetResponse.self),
        "auth/role/list": Self("RoleList", AuthRoleListRequest.self, AuthRoleListResponse.self),
        "auth/role/delete": Self(
            "RoleDelete",
            AuthRoleDeleteRequest.self,
            AuthRoleDeleteResponse.self
        ),
        "auth/role/grant": Self(
            "RoleGrantPermission",
            AuthRoleGrantPermissionRequest.self,
            AuthRoleGrantPermissionResponse.self
        ),
        "auth/role/revoke": Self(
            "RoleRevokePermission",
            AuthRoleRevokePermissionRequest.self,
            AuthRoleRevokePermissionResponse.self
        ),
    ]

    private static let locks: [String: GatewayRoute] = [
        "lock/lock": Self("Lock", V3LockLockRequest.self, V3LockLockResponse.self),
        "lock/unlock": Self("Unlock", V3LockUnlockRequest.self, V3LockUnlockResponse.self),
    ]

    private static let elections: [String: GatewayRoute] = [
        "election/campaign": Self(
            "Campaign",
            V3ElectionCampaignRequest.self,
            V3ElectionCampaignResponse.self
        ),
        "election/proclaim": Self(
            "Proclaim",
            V3ElectionProclaimRequest.self,
            V3ElectionProclaimResponse.self
        ),
        "election/leader": Self(
            "Leader",
            V3ElectionLeaderRequest.self,
            V3ElectionLeaderResponse.self
        ),
        "election/observe": Self(
            "Observe",
            V3ElectionLeaderRequest.self,
            V3ElectionLeaderResponse.self,
            .serverStreaming
        ),
        "election/resign": Self(
            "Resign",
            V3ElectionResignRequest.self,
            V3ElectionResignResponse.self
        ),
    ]
}
