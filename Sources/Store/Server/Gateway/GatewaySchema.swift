/// The fields of the gateway's requests, which SwiftProtobuf does not expose. `GatewaySchemaTests`
/// compares them with the `.proto` files.
package enum GatewaySchema {
    private typealias Field = GatewayField

    /// By full type name. Messages without fields are left out.
    package static let messages: [String: [GatewayField]] = [
        "etcdserverpb.RangeRequest": [
            Field(1, "key", .bytes), Field(2, "range_end", .bytes), Field(3, "limit", .int64),
            Field(4, "revision", .int64),
            Field(5, "sort_order", .enumeration(["NONE", "ASCEND", "DESCEND"])),
            Field(6, "sort_target", .enumeration(["KEY", "VERSION", "CREATE", "MOD", "VALUE"])),
            Field(7, "serializable", .bool), Field(8, "keys_only", .bool),
            Field(9, "count_only", .bool), Field(10, "min_mod_revision", .int64),
            Field(11, "max_mod_revision", .int64), Field(12, "min_create_revision", .int64),
            Field(13, "max_create_revision", .int64),
        ],
        "etcdserverpb.PutRequest": [
            Field(1, "key", .bytes), Field(2, "value", .bytes), Field(3, "lease", .int64),
            Field(4, "prev_kv", .bool), Field(5, "ignore_value", .bool),
            Field(6, "ignore_lease", .bool),
        ],
        "etcdserverpb.DeleteRangeRequest": [
            Field(1, "key", .bytes), Field(2, "range_end", .bytes), Field(3, "prev_kv", .bool),
        ],
        "etcdserverpb.RequestOp": [
            Field(1, "request_range", .message("etcdserverpb.RangeRequest"), oneof: true),
            Field(2, "request_put", .message("etcdserverpb.PutRequest"), oneof: true),
            Field(
                3,
                "request_delete_range",
                .message("etcdserverpb.DeleteRangeRequest"),
                oneof: true
            ), Field(4, "request_txn", .message("etcdserverpb.TxnRequest"), oneof: true),
        ],
        "etcdserverpb.Compare": [
            Field(1, "result", .enumeration(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])),
            Field(2, "target", .enumeration(["VERSION", "CREATE", "MOD", "VALUE", "LEASE"])),
            Field(3, "key", .bytes), Field(4, "version", .int64, oneof: true),
            Field(5, "create_revision", .int64, oneof: true),
            Field(6, "mod_revision", .int64, oneof: true), Field(7, "value", .bytes, oneof: true),
            Field(8, "lease", .int64, oneof: true), Field(64, "range_end", .bytes),
        ],
        "etcdserverpb.TxnRequest": [
            Field(1, "compare", .message("etcdserverpb.Compare"), repeated: true),
            Field(2, "success", .message("etcdserverpb.RequestOp"), repeated: true),
            Field(3, "failure", .message("etcdserverpb.RequestOp"), repeated: true),
        ],
        "etcdserverpb.CompactionRequest": [
            Field(1, "revision", .int64), Field(2, "physical", .bool),
        ],
        "etcdserverpb.WatchRequest": [
            Field(1, "create_request", .message("etcdserverpb.WatchCreateRequest"), oneof: true),
            Field(2, "cancel_request", .message("etcdserverpb.WatchCancelRequest"), oneof: true),
            Field(
                3,
                "progress_request",
                .message("etcdserverpb.WatchProgressRequest"),
                oneof: true
            ),
        ],
        "etcdserverpb.WatchCreateRequest": [
            Field(1, "key", .bytes), Field(2, "range_end", .bytes),
            Field(3, "start_revision", .int64), Field(4, "progress_notify", .bool),
            Field(5, "filters", .enumeration(["NOPUT", "NODELETE"]), repeated: true),
            Field(6, "prev_kv", .bool), Field(7, "watch_id", .int64), Field(8, "fragment", .bool),
        ],
        "etcdserverpb.WatchCancelRequest": [Field(1, "watch_id", .int64)],
        "etcdserverpb.LeaseGrantRequest": [Field(1, "TTL", .int64), Field(2, "ID", .int64)],
        "etcdserverpb.LeaseRevokeRequest": [Field(1, "ID", .int64)],
        "etcdserverpb.LeaseKeepAliveRequest": [Field(1, "ID", .int64)],
        "etcdserverpb.LeaseTimeToLiveRequest": [Field(1, "ID", .int64), Field(2, "keys", .bool)],
        "etcdserverpb.MemberAddRequest": [
            Field(1, "peerURLs", .string, repeated: true), Field(2, "isLearner", .bool),
        ],
        "etcdserverpb.MemberRemoveRequest": [Field(1, "ID", .uint64)],
        "etcdserverpb.MemberUpdateRequest": [
            Field(1, "ID", .uint64), Field(2, "peerURLs", .string, repeated: true),
        ],
        "etcdserverpb.MemberListRequest": [Field(1, "linearizable", .bool)],
        "etcdserverpb.MemberPromoteRequest": [Field(1, "ID", .uint64)],
        "etcdserverpb.HashKVRequest": [Field(1, "revision", .int64)],
        "etcdserverpb.MoveLeaderRequest": [Field(1, "targetID", .uint64)],
        "etcdserverpb.AlarmRequest": [
            Field(1, "action", .enumeration(["GET", "ACTIVATE", "DEACTIVATE"])),
            Field(2, "memberID", .uint64),
            Field(3, "alarm", .enumeration(["NONE", "NOSPACE", "CORRUPT"])),
        ],
        "etcdserverpb.DowngradeRequest": [
            Field(1, "action", .enumeration(["VALIDATE", "ENABLE", "CANCEL"])),
            Field(2, "version", .string),
        ],
        "etcdserverpb.AuthenticateRequest": [
            Field(1, "name", .string), Field(2, "password", .string),
        ],
        "etcdserverpb.AuthUserAddRequest": [
            Field(1, "name", .string), Field(2, "password", .string),
            Field(3, "options", .message("authpb.UserAddOptions")),
            Field(4, "hashedPassword", .string),
        ],
        "etcdserverpb.AuthUserGetRequest": [Field(1, "name", .string)],
        "etcdserverpb.AuthUserDeleteRequest": [Field(1, "name", .string)],
        "etcdserverpb.AuthUserChangePasswordRequest": [
            Field(1, "name", .string), Field(2, "password", .string),
            Field(3, "hashedPassword", .string),
        ],
        "etcdserverpb.AuthUserGrantRoleRequest": [
            Field(1, "user", .string), Field(2, "role", .string),
        ],
        "etcdserverpb.AuthUserRevokeRoleRequest": [
            Field(1, "name", .string), Field(2, "role", .string),
        ],
        "etcdserverpb.AuthRoleAddRequest": [Field(1, "name", .string)],
        "etcdserverpb.AuthRoleGetRequest": [Field(1, "role", .string)],
        "etcdserverpb.AuthRoleDeleteRequest": [Field(1, "role", .string)],
        "etcdserverpb.AuthRoleGrantPermissionRequest": [
            Field(1, "name", .string), Field(2, "perm", .message("authpb.Permission")),
        ],
        "etcdserverpb.AuthRoleRevokePermissionRequest": [
            Field(1, "role", .string), Field(2, "key", .bytes), Field(3, "range_end", .bytes),
        ],
        "authpb.UserAddOptions": [Field(1, "no_password", .bool)],
        "authpb.Permission": [
            Field(1, "permType", .enumeration(["READ", "WRITE", "READWRITE"])),
            Field(2, "key", .bytes), Field(3, "range_end", .bytes),
        ],
        "v3lockpb.LockRequest": [Field(1, "name", .bytes), Field(2, "lease", .int64)],
        "v3lockpb.UnlockRequest": [Field(1, "key", .bytes)],
        "v3electionpb.CampaignRequest": [
            Field(1, "name", .bytes), Field(2, "lease", .int64), Field(3, "value", .bytes),
        ],
        "v3electionpb.LeaderKey": [
            Field(1, "name", .bytes), Field(2, "key", .bytes), Field(3, "rev", .int64),
            Field(4, "lease", .int64),
        ],
        "v3electionpb.LeaderRequest": [Field(1, "name", .bytes)],
        "v3electionpb.ResignRequest": [Field(1, "leader", .message("v3electionpb.LeaderKey"))],
        "v3electionpb.ProclaimRequest": [
            Field(1, "leader", .message("v3electionpb.LeaderKey")), Field(2, "value", .bytes),
        ],
    ]
}
