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

    let method: String
    let request: any SwiftProtobuf.Message.Type
    let response: any SwiftProtobuf.Message.Type
    let kind: Kind

    private init(
        _ method: String,
        _ request: any SwiftProtobuf.Message.Type,
        _ response: any SwiftProtobuf.Message.Type,
        _ kind: Kind = .unary
    ) {
        self.method = "/" + method
        self.request = request
        self.response = response
        self.kind = kind
    }

    /// The route of the part of a path after `/v3/`.
    static func named(_ name: String) -> GatewayRoute? {
        for table in tables {
            if let route = table[name] { return route }
        }
        return nil
    }

    /// The paths of all gRPC methods of etcd's own services.
    static var methods: [String] { Set(tables.flatMap { $0.values.map(\.method) }).sorted() }

    private static let tables = [keys, administration, auth, concurrency]

    private static let keys: [String: GatewayRoute] = [
        "kv/range": Self("etcdserverpb.KV/Range", RangeRequest.self, RangeResponse.self),
        "kv/put": Self("etcdserverpb.KV/Put", PutRequest.self, PutResponse.self),
        "kv/deleterange": Self(
            "etcdserverpb.KV/DeleteRange",
            DeleteRangeRequest.self,
            DeleteRangeResponse.self
        ),
        "kv/txn": Self("etcdserverpb.KV/Txn", TxnRequest.self, TxnResponse.self),
        "kv/compaction": Self(
            "etcdserverpb.KV/Compact",
            CompactionRequest.self,
            CompactionResponse.self
        ),
        "watch": Self(
            "etcdserverpb.Watch/Watch",
            WatchRequest.self,
            WatchResponse.self,
            .bidirectional
        ),
        "lease/grant": Self(
            "etcdserverpb.Lease/LeaseGrant",
            LeaseGrantRequest.self,
            LeaseGrantResponse.self
        ),
        "lease/revoke": Self(
            "etcdserverpb.Lease/LeaseRevoke",
            LeaseRevokeRequest.self,
            LeaseRevokeResponse.self
        ),
        "kv/lease/revoke": Self(
            "etcdserverpb.Lease/LeaseRevoke",
            LeaseRevokeRequest.self,
            LeaseRevokeResponse.self
        ),
        "lease/keepalive": Self(
            "etcdserverpb.Lease/LeaseKeepAlive",
            LeaseKeepAliveRequest.self,
            LeaseKeepAliveResponse.self,
            .bidirectional
        ),
        "lease/timetolive": Self(
            "etcdserverpb.Lease/LeaseTimeToLive",
            LeaseTimeToLiveRequest.self,
            LeaseTimeToLiveResponse.self
        ),
        "kv/lease/timetolive": Self(
            "etcdserverpb.Lease/LeaseTimeToLive",
            LeaseTimeToLiveRequest.self,
            LeaseTimeToLiveResponse.self
        ),
        "lease/leases": Self(
            "etcdserverpb.Lease/LeaseLeases",
            LeaseLeasesRequest.self,
            LeaseLeasesResponse.self
        ),
        "kv/lease/leases": Self(
            "etcdserverpb.Lease/LeaseLeases",
            LeaseLeasesRequest.self,
            LeaseLeasesResponse.self
        ),
    ]

    private static let administration: [String: GatewayRoute] = [
        "cluster/member/add": Self(
            "etcdserverpb.Cluster/MemberAdd",
            MemberAddRequest.self,
            MemberAddResponse.self
        ),
        "cluster/member/remove": Self(
            "etcdserverpb.Cluster/MemberRemove",
            MemberRemoveRequest.self,
            MemberRemoveResponse.self
        ),
        "cluster/member/update": Self(
            "etcdserverpb.Cluster/MemberUpdate",
            MemberUpdateRequest.self,
            MemberUpdateResponse.self
        ),
        "cluster/member/list": Self(
            "etcdserverpb.Cluster/MemberList",
            MemberListRequest.self,
            MemberListResponse.self
        ),
        "cluster/member/promote": Self(
            "etcdserverpb.Cluster/MemberPromote",
            MemberPromoteRequest.self,
            MemberPromoteResponse.self
        ),
        "maintenance/alarm": Self(
            "etcdserverpb.Maintenance/Alarm",
            AlarmRequest.self,
            AlarmResponse.self
        ),
        "maintenance/status": Self(
            "etcdserverpb.Maintenance/Status",
            StatusRequest.self,
            StatusResponse.self
        ),
        "maintenance/defragment": Self(
            "etcdserverpb.Maintenance/Defragment",
            DefragmentRequest.self,
            DefragmentResponse.self
        ),
        "maintenance/hash": Self(
            "etcdserverpb.Maintenance/Hash",
            HashRequest.self,
            HashResponse.self
        ),
        "maintenance/hashkv": Self(
            "etcdserverpb.Maintenance/HashKV",
            HashKVRequest.self,
            HashKVResponse.self
        ),
        "maintenance/snapshot": Self(
            "etcdserverpb.Maintenance/Snapshot",
            SnapshotRequest.self,
            SnapshotResponse.self,
            .serverStreaming
        ),
        "maintenance/transfer-leadership": Self(
            "etcdserverpb.Maintenance/MoveLeader",
            MoveLeaderRequest.self,
            MoveLeaderResponse.self
        ),
        "maintenance/downgrade": Self(
            "etcdserverpb.Maintenance/Downgrade",
            DowngradeRequest.self,
            DowngradeResponse.self
        ),
    ]

    private static let auth: [String: GatewayRoute] = [
        "auth/enable": Self(
            "etcdserverpb.Auth/AuthEnable",
            AuthEnableRequest.self,
            AuthEnableResponse.self
        ),
        "auth/disable": Self(
            "etcdserverpb.Auth/AuthDisable",
            AuthDisableRequest.self,
            AuthDisableResponse.self
        ),
        "auth/status": Self(
            "etcdserverpb.Auth/AuthStatus",
            AuthStatusRequest.self,
            AuthStatusResponse.self
        ),
        "auth/authenticate": Self(
            "etcdserverpb.Auth/Authenticate",
            AuthenticateRequest.self,
            AuthenticateResponse.self
        ),
        "auth/user/add": Self(
            "etcdserverpb.Auth/UserAdd",
            AuthUserAddRequest.self,
            AuthUserAddResponse.self
        ),
        "auth/user/get": Self(
            "etcdserverpb.Auth/UserGet",
            AuthUserGetRequest.self,
            AuthUserGetResponse.self
        ),
        "auth/user/list": Self(
            "etcdserverpb.Auth/UserList",
            AuthUserListRequest.self,
            AuthUserListResponse.self
        ),
        "auth/user/delete": Self(
            "etcdserverpb.Auth/UserDelete",
            AuthUserDeleteRequest.self,
            AuthUserDeleteResponse.self
        ),
        "auth/user/changepw": Self(
            "etcdserverpb.Auth/UserChangePassword",
            AuthUserChangePasswordRequest.self,
            AuthUserChangePasswordResponse.self
        ),
        "auth/user/grant": Self(
            "etcdserverpb.Auth/UserGrantRole",
            AuthUserGrantRoleRequest.self,
            AuthUserGrantRoleResponse.self
        ),
        "auth/user/revoke": Self(
            "etcdserverpb.Auth/UserRevokeRole",
            AuthUserRevokeRoleRequest.self,
            AuthUserRevokeRoleResponse.self
        ),
        "auth/role/add": Self(
            "etcdserverpb.Auth/RoleAdd",
            AuthRoleAddRequest.self,
            AuthRoleAddResponse.self
        ),
        "auth/role/get": Self(
            "etcdserverpb.Auth/RoleGet",
            AuthRoleGetRequest.self,
            AuthRoleGetResponse.self
        ),
        "auth/role/list": Self(
            "etcdserverpb.Auth/RoleList",
            AuthRoleListRequest.self,
            AuthRoleListResponse.self
        ),
        "auth/role/delete": Self(
            "etcdserverpb.Auth/RoleDelete",
            AuthRoleDeleteRequest.self,
            AuthRoleDeleteResponse.self
        ),
        "auth/role/grant": Self(
            "etcdserverpb.Auth/RoleGrantPermission",
            AuthRoleGrantPermissionRequest.self,
            AuthRoleGrantPermissionResponse.self
        ),
        "auth/role/revoke": Self(
            "etcdserverpb.Auth/RoleRevokePermission",
            AuthRoleRevokePermissionRequest.self,
            AuthRoleRevokePermissionResponse.self
        ),
    ]

    private static let concurrency: [String: GatewayRoute] = [
        "lock/lock": Self("v3lockpb.Lock/Lock", V3LockLockRequest.self, V3LockLockResponse.self),
        "lock/unlock": Self(
            "v3lockpb.Lock/Unlock",
            V3LockUnlockRequest.self,
            V3LockUnlockResponse.self
        ),
        "election/campaign": Self(
            "v3electionpb.Election/Campaign",
            V3ElectionCampaignRequest.self,
            V3ElectionCampaignResponse.self
        ),
        "election/proclaim": Self(
            "v3electionpb.Election/Proclaim",
            V3ElectionProclaimRequest.self,
            V3ElectionProclaimResponse.self
        ),
        "election/leader": Self(
            "v3electionpb.Election/Leader",
            V3ElectionLeaderRequest.self,
            V3ElectionLeaderResponse.self
        ),
        "election/observe": Self(
            "v3electionpb.Election/Observe",
            V3ElectionLeaderRequest.self,
            V3ElectionLeaderResponse.self,
            .serverStreaming
        ),
        "election/resign": Self(
            "v3electionpb.Election/Resign",
            V3ElectionResignRequest.self,
            V3ElectionResignResponse.self
        ),
    ]
}
